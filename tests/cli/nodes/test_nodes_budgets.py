"""``usher nodes``: pods on failed nodes that a PodDisruptionBudget would keep there."""

import json
from pathlib import Path
from typing import Any, Final

import pytest

from tests.builders.ready_nodes import node
from tests.cli.conftest import Usher

COUNTED: Final = {"observedGeneration": 1, "currentHealthy": 1, "desiredHealthy": 2}


def failed() -> list[dict[str, Any]]:
    first, *others = [node("a", f"{number:02}") for number in range(9)]
    ready = {"type": "Ready", "status": "Unknown", "lastTransitionTime": "2026-07-01T11:00:00Z"}
    return [{**first, "status": {"conditions": [ready]}}, *others]


def pod(name: str = "db-1", on: str = "a-00", ready: str = "False", **more: Any) -> Any:
    metadata = {"name": name, "namespace": "db", "uid": name, "labels": {"app": "db"}}
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": ready}]}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": metadata | more.pop("metadata", {}),
        "spec": {"nodeName": on, **more.pop("spec", {})},
        "status": status | more,
    }


def budget(name: str = "db", policy: str | None = None, **status: Any) -> dict[str, Any]:
    spec = {"selector": {"matchLabels": {"app": "db"}}}
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": name, "namespace": "db", "generation": 1},
        "spec": spec | ({"unhealthyPodEvictionPolicy": policy} if policy else {}),
        "status": {**COUNTED, "disruptionsAllowed": 0, **status},
    }


@pytest.fixture
def shown(usher: Usher, tmp_path: Path) -> Any:
    def run(*items: dict[str, Any], output: str = "json") -> Any:
        listed = {"apiVersion": "v1", "kind": "List", "items": [*failed(), *items]}
        (tmp_path / "cluster.json").write_text(json.dumps(listed))
        now = ("--now", "2026-07-01T12:00:00Z")
        done = usher("nodes", "cluster.json", *now, "-o", output)
        assert done.exit_code == 0, done.stderr
        return json.loads(done.stdout) if output == "json" else done.stdout

    return run


def test_pdb_blocks_two_dead_replicas_of_three(shown: Any) -> None:
    """One pod is healthy and the PDB requires two, so the dead ones can never be evicted."""
    items = [pod("db-0", "a-05", "True"), pod("db-1"), pod("db-2"), budget()]
    wanted = "it needs 2 healthy pods and has 1"
    assert shown(*items)["refusedByBudgets"] == [
        {"namespace": "db", "name": name, "node": "a-00", "budget": "db", "reason": wanted}
        for name in ("db-1", "db-2")
    ]
    text = shown(*items, output="text")
    assert "Would not be evicted, because a PodDisruptionBudget refuses:" in text
    assert f"  db/db-1 on a-00: db: {wanted}\n" in text


@pytest.mark.parametrize(
    ("one", "guard"),
    [
        (pod(), budget(policy="AlwaysAllow")),
        (pod(), budget(currentHealthy=2)),
        (pod(), budget(policy="IfHealthyBudget", currentHealthy=2)),
        (pod(ready="True"), budget(disruptionsAllowed=1)),
        (pod(phase="Pending"), budget()),
        (pod(phase="Failed"), budget()),
        (pod(on="a-01"), budget()),
        (pod(metadata={"namespace": "other"}), budget()),
        (pod(metadata={"labels": {"app": "web"}}), budget()),
        (pod(metadata={"deletionTimestamp": "2026-07-01T12:00:00Z"}), budget()),
        (pod(spec={"tolerations": [{"operator": "Exists"}]}), budget()),
        (pod(), {**budget(), "spec": {}}),
    ],
)
def test_pod_that_its_pdb_allows_is_not_listed_as_refused(shown: Any, one: Any, guard: Any) -> None:
    assert shown(one, guard)["refusedByBudgets"] == []


@pytest.mark.parametrize(
    ("one", "guards", "reason"),
    [
        (pod(ready="True"), [budget(policy="AlwaysAllow")], "it needs 2 healthy pods and has 1"),
        (pod(), [budget(policy="IfHealthyBudget")], "it needs 2 healthy pods and has 1"),
        (
            pod(),
            [budget(currentHealthy=0, desiredHealthy=0)],
            (
                "it refuses to evict an unready pod while no pod is healthy; "
                "set unhealthyPodEvictionPolicy: AlwaysAllow on it"
            ),
        ),
        (pod(), [budget(observedGeneration=0)], "its status is out of date"),
        (
            pod(),
            [budget(policy="AlwaysAllow"), budget("other")],
            "a pod with more than one PDB cannot be evicted",
        ),
    ],
)
def test_pod_that_its_pdb_blocks_is_listed_with_the_reason(
    shown: Any, one: Any, guards: Any, reason: str
) -> None:
    (refused,) = shown(one, *guards)["refusedByBudgets"]
    assert refused["reason"] == reason


def test_dump_without_pdbs_reports_refusals_as_unknown(shown: Any) -> None:
    assert shown(pod())["refusedByBudgets"] is None
    assert "PodDisruptionBudget" not in shown(pod(), output="text")
