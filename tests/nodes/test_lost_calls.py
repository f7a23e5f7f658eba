"""The explanation of a lost call, without a cluster."""

import json
import sys
from types import SimpleNamespace

import pytest

from tests.e2e.waiting import eventually
from tests.nodes import apps
from tests.nodes.lost_calls import Recording, explain, explaining_lost_calls

CLIENT, SERVICE, OLD, NEW = "10.244.2.5", "10.0.0.9", "10.244.1.7", "10.244.3.2"
CALL = {"began": 3600.0, "ended": 3600.01, "error": "Connection refused"}


def connection(at, pod, client=CLIENT, service=SERVICE):
    return at, (
        f"[{at:.6f}]\t    [NEW] tcp      6 120 SYN_SENT src={client} dst={service} sport=41000 "
        f"dport=8080 [UNREPLIED] src={pod} dst={client} sport=8080 dport=41000"
    )


def pod_event(at, name, ip, kind="MODIFIED", **metadata):
    pod = {
        "kind": "Pod",
        "metadata": {"name": name} | metadata,
        "spec": {"nodeName": "node-1"},
        "status": {"podIP": ip, "conditions": [{"type": "Ready", "status": "True"}]},
    }
    return at, json.dumps({"type": kind, "object": pod})


def slice_event(at, endpoints):
    changed = {"kind": "EndpointSlice", "metadata": {"name": "web-x"}, "endpoints": endpoints}
    return at, json.dumps({"type": "MODIFIED", "object": changed})


def test_explanation_has_the_route_and_the_changes_around_the_call():
    pods = [
        pod_event(10, "web-old", OLD),
        pod_event(20, "web-gone", NEW, "DELETED"),
        pod_event(3590, "web-old", OLD, deletionTimestamp="now"),
        pod_event(3591, "web-old", OLD, deletionTimestamp="now", labels={"a": "b"}),
        pod_event(3601, "web-old", OLD, "DELETED"),
        pod_event(4000, "web-late", NEW),
    ]
    conditions = {"ready": False, "serving": True, "terminating": True}
    slices = [
        slice_event(3592, [{"addresses": [OLD], "conditions": conditions}]),
        slice_event(3602, None),
        (3603, "error: unexpected EOF"),
    ]
    connections = [
        connection(3599.9, NEW),
        connection(3600.001, NEW, client="10.244.2.6"),
        connection(3600.002, NEW, service="10.0.0.10"),
        connection(3600.003, OLD),
        connection(3600.11, NEW),
    ]
    text = explain(CALL, CLIENT, SERVICE, pods=pods, slices=slices, connections=connections)
    assert text.splitlines() == [
        "Lost call from 10.244.2.5 to 10.0.0.9: Connection refused",
        "It was routed to 10.244.1.7 (web-old).",
        "  00:00:10.000 Pod web-old: 10.244.1.7, node-1, ready",
        "  00:59:50.000 Pod web-old: 10.244.1.7, node-1, not ready, terminating",
        "  00:59:52.000 EndpointSlice web-x: 10.244.1.7 serving+terminating",
        "  01:00:00.000 call: BEGINS",
        "  01:00:00.010 call: FAILS",
        "  01:00:01.000 Pod web-old: deleted",
        "  01:00:02.000 EndpointSlice web-x: no endpoints",
        "  01:00:03.000 watch: error: unexpected EOF",
    ]


@pytest.mark.parametrize(
    ("connections", "expected"),
    [
        ([connection(3599.9, OLD), connection(3600.11, OLD)], "recorded no connection"),
        ([connection(3700, OLD)], "route is unknown"),
        ([(1, "conntrack: not permitted")], "conntrack: not permitted"),
        ([connection(3600.005, NEW)], f"{NEW} (no known pod)"),
    ],
)
def test_explanation_claims_no_route_that_was_not_recorded(connections, expected):
    assert expected in explain(CALL, CLIENT, SERVICE, pods=[], slices=[], connections=connections)


def test_recording_has_each_line_while_its_command_runs():
    script = "import signal; print('event', flush=True); signal.pause()"
    recording = Recording([sys.executable, "-c", script])
    try:
        assert [line for _, line in eventually(lambda: recording.lines, "a line")] == ["event"]
    finally:
        recording.stop()


def explaining(tmp_path, errors):
    """Its commands cannot start."""
    cluster = SimpleNamespace(
        environment={"KUBECONFIG": str(tmp_path)}, watch_command=lambda *_: [tmp_path / "absent"]
    )
    found = {"spec": {"clusterIP": SERVICE}, "status": {"podIP": CLIENT}}
    namespace = SimpleNamespace(
        name="db", get=lambda *_: found, call=lambda *_: {"web": {"errors": errors}}
    )
    return explaining_lost_calls(cluster, namespace, "traffic", "web", node="node-1")


def test_broken_recording_does_not_fail_a_passing_test(tmp_path, capsys):
    with explaining(tmp_path, [CALL]):
        pass
    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize(("call", "printed"), [(CALL, "Lost call from"), ({}, "KeyError")])
def test_failure_is_kept_even_if_its_explanation_fails(tmp_path, capsys, call, printed):
    with pytest.raises(AssertionError, match="lost"), explaining(tmp_path, [call]):
        raise AssertionError("lost")
    assert printed in "".join(capsys.readouterr())


def test_client_records_what_the_explanation_needs(monkeypatch):
    answers = iter([None, OSError("reset"), SystemExit()])

    def get(*_, **__):
        if error := next(answers):
            raise error

    monkeypatch.setattr(apps, "get", get)
    traffic = apps.Traffic("web")
    with pytest.raises(SystemExit):
        traffic._call("web")
    (call,) = traffic.results()["web"]["errors"]
    assert f"{SERVICE}: reset" in explain(call, CLIENT, SERVICE, pods=[], slices=[])
