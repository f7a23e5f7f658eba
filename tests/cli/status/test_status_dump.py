"""``usher status -f`` shows the evictions in a kubectl dump."""

import json
from typing import Any

import pytest
import yaml

from tests.cli.conftest import Usher

NOW = "2026-07-01T12:00:00Z"
UID = "9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11"
TARGET = {"target": {"pod": {"name": "db-0", "uid": UID}}}
GROUP = "lifecycle.k8s.io/v1alpha1"
BEGUN = "2026-07-01T11:50:00Z"
RESPONDER = "db.acme.io/failover"
STATUS = {
    "targetResponders": [{"name": RESPONDER, "priority": 10000, "state": "Active"}],
    "responders": [{"name": RESPONDER, "startTime": BEGUN, "message": "syncing"}],
}


def _object(kind: str, name: str, **content: Any) -> dict[str, Any]:
    metadata = {"name": name, "namespace": "db", "creationTimestamp": BEGUN, "uid": f"uid-{name}"}
    return {"apiVersion": GROUP, "kind": kind, "metadata": metadata, **content}


def _dump() -> dict[str, Any]:
    pod = _object("Pod", "db-0", spec={"nodeName": "node-1"}) | {"apiVersion": "v1"}
    pod["metadata"]["uid"] = UID
    asked = TARGET | {"requester": "ops.acme.io/drain", "intent": "Eviction"}
    return {
        "apiVersion": "v1",
        "kind": "List",
        "items": [
            pod,
            _object("EvictionRequest", "drain", spec=asked),
            _object("Eviction", "pod-1-db-0", spec=TARGET, status=STATUS),
        ],
    }


@pytest.mark.parametrize("write", [json.dumps, yaml.safe_dump])
@pytest.mark.parametrize(
    ("names", "scope"),
    [
        ((), ""),
        (("-n", "other", "-A"), ""),
        (("db-0",), "for db-0"),
        (("node-1",), "on node-1"),
        (("pod/db-0", "-n", "db"), "for db-0 in namespace db"),
    ],
)
def test_dump_shows_the_active_responder(
    usher: Usher, write: Any, names: tuple[str, ...], scope: str
) -> None:
    run = usher("status", "-f", "-", "--now", NOW, *names, stdin=write(_dump()))
    assert run.exit_code == 0, run.stderr
    assert run.stdout == (
        f'db/db-0 on node-1: waiting for {RESPONDER} (1 of 1): "syncing"; '
        "no heartbeat; requested by ops.acme.io/drain; for 10m\n"
    )
    *notes, lease, holds = run.stderr.splitlines()
    assert notes == ([f"Showing only the evictions {scope}."] if scope else [])
    assert lease == "unknown: controller state: a dump does not include the Lease"
    assert holds.startswith("unknown: pods that a policy holds: the dump has no EvictionHolds")


def test_responder_that_has_written_nothing_is_shown_as_not_running(usher: Usher) -> None:
    dump = _dump()
    silent = {"name": RESPONDER, "startTime": BEGUN}
    dump["items"][-1]["status"] = STATUS | {"responders": [silent]}
    assert usher("status", "-f", "-", "--now", NOW, stdin=json.dumps(dump)).stdout == (
        f"db/db-0 on node-1: waiting for {RESPONDER} (1 of 1); "
        f"responder {RESPONDER} is not running, or cannot report: it sent no heartbeat in the "
        "first 1m30s of its turn; requested by ops.acme.io/drain; for 10m\n"
    )


def test_denied_responder_is_shown_with_the_rule_and_not_as_absent(usher: Usher) -> None:
    dump, denial = _dump(), {"responder": RESPONDER, "rule": "responder-identity"}
    dump["items"][-1]["metadata"]["annotations"] = {"usher.dev/denied-report": json.dumps(denial)}
    command = ("status", "-f", "-", "--now", NOW)
    text = usher(*command, stdin=json.dumps(dump)).stdout
    assert "syncing; Usher denied the responder's last report (rule responder-identity)" in text
    assert "not running" not in text
    (pod,) = json.loads(usher(*command, "-o", "json", stdin=json.dumps(dump)).stdout)["pods"]
    assert pod["responder"]["deniedBy"] == "responder-identity"
    assert pod["responder"]["absent"] is False


def test_dump_filters_by_namespace_and_rejects_unknown_names_and_watch(usher: Usher) -> None:
    text = json.dumps(_dump())
    other = usher("status", "-f", "-", "-n", "web", "--now", NOW, "-o", "json", stdin=text)
    assert json.loads(other.stdout)["pods"] == []
    for arguments, message in (
        (["db-1"], "there is no node and no pod 'db-1'"),
        (["--watch"], "--watch needs a cluster"),
    ):
        run = usher("status", "-f", "-", *arguments, stdin=text)
        assert (run.exit_code, message in run.stderr) == (2, True)
