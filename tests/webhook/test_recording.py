"""``usher serve --record``: what it writes, and that ``usher replay`` reads the same out of it."""

import asyncio
import json
import re
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web

from rules.model.facts import NO_FACTS
from rules.text.times import format_time
from tests.builders.case_reviews import review as review_of
from tests.builders.reviews import NOW, creation, encoded, pod, review
from tests.cases import load_cases
from tests.cli.conftest import Usher
from tests.cli.conftest import usher as usher  # noqa: PLC0414 - a fixture
from tests.fakes.case_lookups import CaseCluster
from tests.needs import needs_linux
from tests.webhook.running import eventually, running
from webhook.metrics import WebhookMetrics
from webhook.recording.entry import RequestAndResponse, encode_entry
from webhook.recording.recorder import Recorder, append

WRITTEN = "usher_webhook_recorded_total"
ANSWER = b'{"response": {"uid": "1", "allowed": true}}'


def read(path: Path) -> list[Any]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]


@pytest.mark.slow
def test_replay_gives_the_answers_of_a_recording(
    tmp_path: Path, usher: Usher, monkeypatch: pytest.MonkeyPatch
) -> None:
    for memory in ("ALLOWED_SECONDS", "DENIED_SECONDS", "POD_SECONDS"):
        monkeypatch.setattr(f"cluster.admission.facts.{memory}", 0)
    cluster, recording = CaseCluster(), tmp_path / "recording.jsonl"
    cases = load_cases()
    with running(tmp_path, cluster=cluster, record=recording) as site:
        for case in cases:
            cluster.case = case
            site.call(review_of(case))
    run = usher("replay", "--diff", recording)
    denied = sum(case.denied for case in cases)
    summary = f"{len(cases)} answered, {denied} of them denied; 0 not as recorded\n"
    assert (run.exit_code, run.stdout, run.stderr) == (0, "", summary)

    entries = read(recording)
    entries[0]["review"]["response"]["allowed"] = not entries[0]["review"]["response"]["allowed"]
    recording.write_text("\n".join(map(json.dumps, entries)), encoding="utf-8")
    run = usher("replay", "--diff", "-", stdin=recording.read_bytes())
    assert run.exit_code == 1
    assert re.fullmatch(
        r"<stdin>:1: recorded (allowed, now denied|denied, now allowed)\n", run.stdout
    )


def test_recording_keeps_only_the_fields_that_rules_read(tmp_path: Path) -> None:
    declared = {
        "usher.dev/eviction-responders": '[{"name": "db.acme.io/failover", "priority": 5000}]'
    }
    secret = pod(containers=[{"env": [{"name": "PASSWORD", "value": "hunter2"}]}])
    secret["metadata"]["annotations"] = {"copy": "hunter2", **declared}
    template = {"metadata": {}, "spec": {"jobTemplate": {"spec": {"template": secret}}}}
    user = {"username": "jane", "groups": ["db"], "extra": {"token": ["hunter2"]}}
    recording = tmp_path / "recording.jsonl"
    with running(tmp_path, record=recording) as site:
        site.call(review(new=secret, kind=("", "v1", "Pod"), userInfo=user))
        site.call(review(new=template, kind=("batch", "v1", "CronJob")))
        site.call(review(new=secret, kind=("", "v1", "Secret")))
        site.call(creation())
    one, two, three = read(recording)
    assert "hunter2" not in recording.read_text(encoding="utf-8")
    assert "managedFields" not in recording.read_text(encoding="utf-8")
    assert one["now"] == format_time(NOW)
    request = one["review"]["request"]
    assert request["userInfo"] == {"username": "jane", "groups": ["db"]}
    assert request["object"]["metadata"]["annotations"] == declared
    recorded = two["review"]["request"]["object"]["spec"]["jobTemplate"]["spec"]["template"]
    assert recorded["metadata"]["annotations"] == declared
    assert three["review"]["request"]["object"]["spec"] == creation()["request"]["object"]["spec"]
    assert recording.stat().st_mode & 0o777 == 0o600


@needs_linux("/dev/full")
def test_full_disk_is_counted_and_logged_once(tmp_path: Path, log: Any) -> None:
    with running(tmp_path, record=Path("/dev/full")) as site:
        for number in (1, 2):
            assert site.call(creation()).status == 200
            eventually(lambda number=number: site.metric(WRITTEN, result="dropped") == number)
    told = [line for line in log.getvalue().splitlines() if "cannot write recording" in line]
    assert len(told) == 1
    assert "No space left on device" in told[0]


async def test_entries_are_dropped_when_the_queue_is_full(tmp_path: Path) -> None:
    metrics, path = WebhookMetrics(), tmp_path / "recording.jsonl"
    recorder = Recorder(path, 2**30, metrics)
    exchange = RequestAndResponse(encoded(creation()) + b" " * 2**20, NOW, NO_FACTS, ANSWER)
    for _ in range(20):
        recorder.enqueue(exchange)
    async with recorder.write_in_background(web.Application()):
        await asyncio.sleep(0)
    assert path.read_bytes() == encode_entry(exchange) * 15
    assert metrics.registry.get_sample_value(WRITTEN, {"result": "dropped"}) == 5
    assert metrics.registry.get_sample_value(WRITTEN, {"result": "written"}) == 15


def test_rotation_keeps_both_files_within_the_size_limit(tmp_path: Path) -> None:
    path, before = tmp_path / "r.jsonl", tmp_path / "r.jsonl.1"
    for number in range(100):
        append(path, b"%09d\n" % number, 100)
        assert sum(each.stat().st_size for each in tmp_path.iterdir()) <= 100
    assert (before.read_bytes() + path.read_bytes()).split()[-1] == b"%09d" % 99
    assert len(before.read_bytes().split()) == 5


def test_entry_after_a_truncated_line_starts_on_a_new_line(tmp_path: Path) -> None:
    path = tmp_path / "r.jsonl"
    path.write_bytes(b'{"now"')
    append(path, b"{}\n", 100)
    assert path.read_bytes() == b'{"now"\n{}\n'


async def test_review_that_cannot_be_encoded_counts_as_dropped(tmp_path, log):
    metrics = WebhookMetrics()
    recorder = Recorder(tmp_path / "recording.jsonl", 2**30, metrics)
    for body in (b"{", encoded(creation())):
        recorder.enqueue(RequestAndResponse(body, NOW, NO_FACTS, ANSWER))
    async with recorder.write_in_background(web.Application()):
        await asyncio.sleep(0)
    assert "cannot encode" in log.getvalue()
    log.truncate(0)  # this traceback is expected
    for result in ("dropped", "written"):
        assert metrics.registry.get_sample_value(WRITTEN, {"result": result}) == 1
