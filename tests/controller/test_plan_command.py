"""``usher plan`` answers every line, in order."""

import gzip
import json
from functools import partial
from pathlib import Path
from typing import Any, Final

import pytest
import yaml

from cli.manifests.json_lines import MAX_LINE
from rules.model.api import EVICTOR
from tests.builders import served_objects
from tests.cli.conftest import NOW, Run, Usher
from tests.vectors.plans import PLANS, as_want, plan_of, plan_vectors

TARGET: Final = served_objects.target_of(served_objects.pod("db-0", 1))


def _line(name: str = "drain", **changes: Any) -> str:
    request = served_objects.request(name, TARGET, 3, NOW, "ops.acme.io/drain", "Eviction")
    question = {
        "now": NOW,
        "sync": "request",
        "key": f"default/{name}",
        "pods": [served_objects.pod("db-0", 1)],
        "evictions": [],
        "evictionRequests": [request],
    }
    return json.dumps(question | changes)


def _answers(run: Run) -> list[Any]:
    return [json.loads(line) for line in run.stdout.splitlines()]


@pytest.mark.slow
def test_all_recorded_vectors_give_their_expected_plans(usher: Usher) -> None:
    run = usher("plan", "-", stdin=gzip.decompress(PLANS.read_bytes()))
    assert run.exit_code == 0
    assert run.stderr == "1500 planned\n"
    answers = _answers(run)
    assert answers == [as_want(plan_of(vector)) for vector in plan_vectors()]
    assert {type(answer.get("requeueAfterSeconds", 0)) for answer in answers} == {int}


def test_output_lists_writes_with_resource_name_and_body(usher: Usher) -> None:
    Path("snapshots.jsonl").write_text(_line() + "\n", encoding="utf-8")
    run = usher("plan", "snapshots.jsonl")
    assert run.exit_code == 0
    (answer,) = _answers(run)
    assert list(answer) == ["writes"]
    creation, status = answer["writes"]
    assert list(creation) == ["resource", "name", "apply"]
    assert list(status) == ["resource", "subresource", "name", "apply"]
    assert (creation["resource"], creation["name"]) == ("evictions", "pod-1-db-0")
    assert (status["resource"], status["subresource"]) == ("evictionrequests", "status")
    assert list(creation["apply"]) == ["apiVersion", "kind", "metadata", "spec"]


def test_output_includes_the_requeue_delay(usher: Usher) -> None:
    (answer,) = _answers(usher("plan", "-", stdin=_line(pods=[])))
    assert answer["requeueAfterSeconds"] == 3


def test_nulls_and_absent_lists_are_empty_lists(usher: Usher) -> None:
    absent = json.dumps({"now": NOW, "sync": "eviction", "key": "default/pod-1-db-0"})
    lines = f"{_line(evictions=None)}\n\n{absent}\n"
    run = usher("plan", "-", stdin=lines)
    assert run.exit_code == 0
    first, second = _answers(run)
    assert len(first["writes"]) == 2
    assert second == {"writes": []}


def test_blocking_pdb_in_the_input_is_reported(usher: Usher) -> None:
    pod = served_objects.pod("db-0", 1)
    pod["metadata"]["labels"] = {"app": "db"}
    pod["status"] = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    guard = {
        "metadata": {"name": "db", "namespace": "default"},
        "spec": {"selector": {"matchLabels": {"app": "db"}}},
        "status": {"currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 1},
    }
    generous = {**guard, "status": {"disruptionsAllowed": 1}}
    questions = ([guard], [generous], [guard, generous], [])
    lines = [_line(pods=[pod], podDisruptionBudgets=budgets) for budgets in questions]
    answers = _answers(usher("plan", "-", stdin="\n".join(lines)))
    reasons = [[block["reason"] for block in answer["blockedBy"]] for answer in answers]
    assert reasons == [["spent-budget"], [], ["several-budgets"], []]
    message = answers[0]["blockedBy"][0]["message"]
    assert message.startswith("The pod is held by the PodDisruptionBudget db: it needs 1 healthy")
    (plain,) = _answers(usher("plan", "-", stdin=_line(pods=[pod])))
    assert [{"writes": answer["writes"]} for answer in answers] == [plain] * 4


def _turn(**report: str) -> dict[str, Any]:
    """The Eviction of db-0 in the evictor's turn."""
    eviction = served_objects.eviction("pod-1-db-0", TARGET, 4, NOW)
    eviction["status"] = {
        "observedGeneration": 1,
        "targetResponders": [{"name": EVICTOR, "priority": 100, "state": "Active"}],
        "responders": [{"name": EVICTOR, "startTime": NOW, **report}],
    }
    return eviction


def test_evictor_plan_shows_the_call_and_its_backoff(usher: Usher) -> None:
    refusal = "Cannot evict pod as it would violate the pod's disruption budget."
    third = f"Attempt 3 to evict the pod was refused: {refusal}"
    earlier = _turn(message=third, heartbeatTime=NOW)
    line = partial(_line, sync="evictor", key="default/pod-1-db-0")
    lines = [
        line(evictions=[_turn()]),
        line(evictions=[_turn()], refusal=refusal),
        line(evictions=[earlier]),
        line(evictions=[earlier], now="2026-07-01T12:00:20Z", refusal=refusal),
    ]
    accepted, refused, waiting, again = _answers(usher("plan", "-", stdin="\n".join(lines)))
    pod = {"name": "db-0", "uid": served_objects.uid(1)}
    assert accepted == {"evicts": pod, "writes": [], "requeueAfterSeconds": 5}
    assert waiting == {"writes": [], "requeueAfterSeconds": 20}
    for answer, attempt, pause in ((refused, 1, 5), (again, 4, 40)):
        assert (answer["evicts"], answer["requeueAfterSeconds"]) == (pod, pause)
        (write,) = answer["writes"]
        (report,) = write["apply"]["status"]["responders"]
        assert report["message"] == f"Attempt {attempt} to evict the pod was refused: {refusal}"


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("{", "must be valid JSON"),
        ("[]", "must be an object"),
        ('{"a": 1, "a": 2}', "uplicate key"),
        (_line(now=None), "now: must be the timestamp to plan at"),
        (_line(now="yesterday"), "now: must be an RFC 3339 time"),
        (_line(sync=None), "sync: must be one of eviction, request, metadata, evictor"),
        (_line(sync="status"), "sync: must be one of eviction, request, metadata, evictor"),
        (_line(key="drain"), "key: must be <namespace>/<name>"),
        (_line(key=5), "key: must be a string"),
        (_line(pods={}), "pods: must be a list"),
        (_line(evictions=[{"spec": {"target": 5}}]), "evictions[0].spec.target: must be an object"),
        ('{"' + "a" * MAX_LINE + '": 1}', "may not be longer than 8 MiB"),
    ],
    ids=lambda value: value[:30],
)
def test_invalid_line_is_reported_and_the_other_lines_are_planned(
    usher: Usher, line: str, message: str
) -> None:
    run = usher("plan", "-", stdin=f"{_line('a')}\n{line}\n{_line('b')}")
    assert run.exit_code == 2
    first, bad, last = _answers(run)
    assert [answer["writes"][1]["name"] for answer in (first, last)] == ["a", "b"]
    assert list(bad) == ["file", "line", "error"]
    assert (bad["file"], bad["line"]) == ("<stdin>", 2)
    assert message in bad["error"]
    told, summary = run.stderr.splitlines()
    assert told.startswith("<stdin>:2: ")
    assert message in told
    assert summary == "2 planned; 1 line could not be read"


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "Missing argument 'FILE|-'"),
        (["missing.jsonl"], "missing.jsonl: No such file or directory"),
        (["."], ".: Is a directory"),
        (["a", "b"], "unexpected extra argument"),
    ],
)
def test_bad_arguments_exit_2_with_a_message(
    usher: Usher, arguments: list[str], message: str
) -> None:
    run = usher("plan", *arguments)
    assert run.exit_code == 2
    assert message in run.stderr


def test_help_has_an_example(usher: Usher) -> None:
    run = usher("plan", "--help")
    assert run.exit_code == 0
    assert "\n    usher plan snapshots.jsonl" in run.stdout


def _dump() -> dict[str, Any]:
    """As ``kubectl get pods,evictionrequests -o json`` prints it."""
    pod = {"apiVersion": "v1", "kind": "Pod", **served_objects.pod("db-0", 1)}
    request = served_objects.request("drain", TARGET, 3, NOW, "ops.acme.io/drain", "Eviction")
    group = {"apiVersion": "lifecycle.k8s.io/v1alpha1", "kind": "EvictionRequest"}
    return {"apiVersion": "v1", "items": [pod, group | request], "kind": "List"}


@pytest.mark.parametrize("write", [json.dumps, yaml.safe_dump, lambda it: json.dumps(it, indent=4)])
def test_plan_accepts_a_kubectl_dump_and_gives_the_same_plan_as_for_a_snapshot_line(
    usher: Usher, write: Any
) -> None:
    run = usher("plan", "--now", NOW, "-", stdin=write(_dump()))
    assert (run.exit_code, run.stderr) == (0, "1 planned\n")
    (answer,) = _answers(usher("plan", "-", stdin=_line()))
    assert _answers(run) == [{"sync": "request", "key": "default/drain"} | answer]


def test_plan_of_a_dump_shows_when_the_evictor_retries(usher: Usher) -> None:
    dump = _dump()
    refused = _turn(message="Attempt 3 to evict the pod was refused: no", heartbeatTime=NOW)
    dump["items"].append({**dump["items"][1], "kind": "Eviction", **refused})
    answers = _answers(usher("plan", "--now", NOW, "-", stdin=json.dumps(dump)))
    assert [answer["sync"] for answer in answers] == ["request", "eviction", "metadata", "evictor"]
    about = {"sync": "evictor", "key": "default/pod-1-db-0"}
    assert answers[-1] == about | {"writes": [], "requeueAfterSeconds": 20}


def test_empty_dump_exits_2_and_suggests_a_kubectl_command(usher: Usher) -> None:
    run = usher("plan", "-", stdin='{"apiVersion": "v1", "kind": "List", "items": []}')
    assert run.exit_code == 2
    assert "kubectl get pods,evictions,evictionrequests,evictionholds -o yaml" in run.stderr


def test_misspelled_key_exits_2_with_a_suggestion(usher: Usher) -> None:
    run = usher("plan", "-", stdin=_line().replace("evictionRequests", "evictionrequests"))
    assert run.exit_code == 2
    assert "evictionrequests: no such key; did you mean 'evictionRequests'" in run.stderr
