"""Each denial logs one line, whatever the request contains."""

import errno
import io
import json
import logging
from typing import Any

import pytest
import structlog

from cli.terminal import logs
from tests.builders.reviews import creation, eviction_request, heartbeat, refused_creation, review
from tests.webhook.running import Running, eventually

HOSTILE = (
    'a\nb\r\x1b[31mred\x1b[0m\x00\x85\u2028\u2029\u202e "quoted" user=root \x9b31m' + "ä" * 3000
)


def lines(stream: io.StringIO, event: str) -> list[dict[str, Any]]:
    return [
        line
        for line in map(json.loads, stream.getvalue().split("\n")[:-1])
        if line["event"] == event
    ]


def test_denial_logs_exactly_one_line(site: Running, log: io.StringIO) -> None:
    site.call(review("CREATE", eviction_request(intent="x", requester="y"), dryRun=True))
    (line,) = map(json.loads, log.getvalue().splitlines())
    assert line.pop("timestamp").endswith("Z")
    causes = line.pop("causes")
    assert line == {
        "event": "denied",
        "level": "info",
        "uid": "705ab4f5-6393-11e8-b7cc-42010a800002",
        "rules": ["prefixed-keys", "enum-values"],
        "user": "jane",
        "operation": "CREATE",
        "group": "lifecycle.k8s.io",
        "resource": "evictionrequests",
        "subresource": "",
        "namespace": "default",
        "name": "drain-web-0",
        "dry_run": True,
        "reason": "Invalid",
        "violations": 2,
    }
    assert {cause["field"] for cause in causes} == {"spec.requester", "spec.intent"}
    assert all(cause["rule"] and cause["message"] for cause in causes)


def test_admitted_heartbeat_logs_nothing(site: Running, log: io.StringIO) -> None:
    assert site.call(heartbeat()).response["allowed"] is True
    site.call(review("CREATE", {}, kind=("acme.io", "v1", "Widget")))
    assert log.getvalue() == ""


def test_undecodable_request_logs_one_line(site: Running, log: io.StringIO) -> None:
    site.call(data=b'{"' + b"\\u000a" * 500 + b'": 1, "x": }')
    (line,) = map(json.loads, log.getvalue().splitlines())
    assert line["event"] == "refused"
    assert line["code"] == 400


@pytest.mark.parametrize("log_format", ["json", "text"])
def test_hostile_texts_cannot_break_a_line(site: Running, log_format: str) -> None:
    stream = io.StringIO()
    logs.configure(log_format, "info", stream)
    site.call(
        refused_creation(
            name=HOSTILE,
            namespace=HOSTILE,
            userInfo={"username": HOSTILE},
        )
    )
    eventually(stream.getvalue)
    text = stream.getvalue()
    assert len(text.splitlines()) == 1
    assert text.endswith("\n")
    assert text.removesuffix("\n").isprintable()
    assert len(text) < 60_000
    if log_format == "json":
        assert json.loads(text)["user"].startswith("a\nb\r\x1b[31mred")
    else:
        assert r"a\nb\r\x1b[31mred\x1b[0m\x00\x85\u2028" in text
        assert text.count(" user='a") == 1


@pytest.mark.parametrize("log_format", ["json", "text"])
@pytest.mark.parametrize("character", ["u", "ä", "\U0001f512", '"', "\x00"])
def test_log_line_size_is_bounded_for_any_input(
    site: Running, log_format: str, character: str
) -> None:
    stream = io.StringIO()
    logs.configure(log_format, "info", stream)
    many = character * 20_000
    new = eviction_request()
    new["metadata"] = {"name": many, "annotations": {f"{many}{n}": "" for n in range(9)}}
    user = {"username": many, "groups": [many] * 9}
    call = review("CREATE", new, name=many, namespace=many, userInfo=user)
    assert site.call(call).response["allowed"] is False
    eventually(stream.getvalue)
    (line,) = stream.getvalue().splitlines()
    assert len(line.encode()) < 40_000
    assert "…" in line or r"\u2026" in line
    if log_format == "json":
        assert json.loads(line)["uid"]


def test_short_log_line_is_not_truncated() -> None:
    stream = io.StringIO()
    logs.configure("json", "info", stream)
    causes = [{"message": "ä" * 100, "rule": "x"}]
    structlog.get_logger().info("denied", causes=causes, violations=1, dry_run=False)
    line = json.loads(stream.getvalue())
    assert (line["causes"], line["violations"], line["dry_run"]) == (causes, 1, False)


def test_long_list_of_causes_is_truncated(site: Running, log: io.StringIO) -> None:
    metadata = {"name": "x", "annotations": {f"bad key {n}": "" for n in range(500)}}
    response = site.call(review("CREATE", {**eviction_request(), "metadata": metadata})).response
    (line,) = lines(log, "denied")
    assert line["violations"] == 500
    assert len(line["causes"]) == 10
    assert len(response["status"]["details"]["causes"]) == 100
    assert response["status"]["message"].rpartition(" (rule")[0].endswith("… and 400 more]")


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(("stream", "coloured"), [(Terminal(), True), (io.StringIO(), False)])
def test_logs_are_colored_only_on_a_terminal(
    *, stream: io.StringIO, coloured: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    logs.configure("text", "info", stream)
    structlog.get_logger().info("serving", port=1)
    assert ("\x1b[" in stream.getvalue()) is coloured
    logs.configure("json", "info", stream)
    structlog.get_logger().info("serving", port=2)
    monkeypatch.setenv("NO_COLOR", "1")
    logs.configure("text", "info", stream)
    structlog.get_logger().info("serving", port=3)
    assert all("\x1b[" not in line for line in stream.getvalue().splitlines()[1:])


def test_failed_log_write_does_not_affect_the_response(site: Running) -> None:
    class Full(io.StringIO):
        def flush(self) -> None:
            raise OSError(errno.ENOSPC, "No space left on device")

    stream = Full()
    logs.configure("json", "info", stream)
    assert site.call(refused_creation()).response["allowed"] is False
    assert "denied" in stream.getvalue()


def test_lines_below_the_log_level_are_dropped() -> None:
    stream = io.StringIO()
    logs.configure("json", "warning", stream)
    log = structlog.get_logger()
    log.info("a")
    log.debug("b")
    log.warning("c")
    log.error("d")
    assert [json.loads(line)["event"] for line in stream.getvalue().splitlines()] == ["c", "d"]


@pytest.mark.parametrize("log_format", ["json", "text"])
def test_library_logs_use_the_configured_format(log_format: str) -> None:
    stream = io.StringIO()
    logs.configure(log_format, "info", stream)
    logging.getLogger("asyncio").warning("slow\n%s", "callback")
    (line,) = stream.getvalue().splitlines()
    assert "library" in line
    assert "asyncio" in line
    assert r"slow\ncallback" in line
    assert r"\\n" not in line


def test_uvloop_closed_transport_error_is_logged_at_debug_level() -> None:
    stream = io.StringIO()
    logs.configure("json", "debug", stream)
    closed = "unable to perform operation on <TCPTransport closed=True>; the handler is closed"
    for error in (RuntimeError(closed), RuntimeError("boom")):
        logging.getLogger("asyncio").error("Fatal error on SSL protocol", exc_info=error)
    lines = [json.loads(line) for line in stream.getvalue().splitlines()]
    assert [line["level"] for line in lines] == ["debug", "error"]


def test_internal_error_logs_one_line_with_the_request_uid(
    site: Running, log: io.StringIO, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: Any) -> None:
        raise RuntimeError("boom")

    monkeypatch.setattr("webhook.endpoints.Validation", fail)
    reply = site.call(creation())
    assert reply.status == 500
    assert reply.body == b"internal error; see the log\n"
    assert "Retry-After" not in reply.headers
    (line,) = log.getvalue().splitlines()
    record = json.loads(line)
    assert record["event"] == "failed"
    assert record["uid"] == "705ab4f5-6393-11e8-b7cc-42010a800002"
    request = creation()["request"]
    assert (record["resource"], record["namespace"], record["name"]) == (
        request["resource"]["resource"],
        request["namespace"],
        request["name"],
    )
    assert "boom" in record["exception"]
    log.truncate(0)  # the only traceback that a test may see
    assert site.metric("usher_webhook_errors_total", code="500") >= 1
