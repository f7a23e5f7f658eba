"""Which PodDisruptionBudgets guard a pod, and when they let it go."""

from typing import Any, Final

import pytest
from hypothesis import given
from hypothesis import strategies as st

from drain.disruption.pdb_counts import clarify_counts
from drain.disruption.pdbs import MOST_DISRUPTED, find_pdb_denial, pdbs_for_pod
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck
from rules.model.decode import decode_model

POD: Final = PodForPdbCheck("db", {"app": "db"}, "Running", is_ready=True)
EXHAUSTED: Final = {
    "observedGeneration": 1,
    "disruptionsAllowed": 0,
    "currentHealthy": 2,
    "desiredHealthy": 2,
    "expectedPods": 3,
}
WANTS_TWO: Final = "it needs 2 healthy pods and has none to spare"
NONE_HEALTHY: Final = (
    "it refuses to evict an unready pod while no pod is healthy; "
    "set unhealthyPodEvictionPolicy: AlwaysAllow on it"
)


def budget(name: str = "db", policy: str = "", **status: Any) -> Pdb:
    value = {
        "metadata": {"name": name, "namespace": "db", "generation": 1},
        "spec": {"selector": {"matchLabels": {"app": "db"}}, "unhealthyPodEvictionPolicy": policy},
        "status": {**EXHAUSTED, **status},
    }
    return decode_model(Pdb, value)


def reason(pod: PodForPdbCheck, *budgets: Pdb) -> str | None:
    refusal = find_pdb_denial(pod, pdbs_for_pod(pod, budgets))
    return refusal.reason if refusal else None


@pytest.mark.parametrize(
    "pod",
    [
        POD._replace(phase="Pending"),
        POD._replace(phase="Succeeded"),
        POD._replace(phase="Failed"),
        POD._replace(is_deleted=True),
        POD._replace(namespace="web"),
        POD._replace(labels={"app": "web"}),
    ],
)
def test_pdbs_do_not_apply_to_pending_finished_or_unselected_pods(pod: PodForPdbCheck) -> None:
    assert pdbs_for_pod(pod, [budget()]) == ()


@pytest.mark.parametrize("limit", [{"minAvailable": "50%"}, {"maxUnavailable": 1}])
def test_pdb_with_a_limit_expects_no_pods_if_they_have_no_controller(limit: dict[str, Any]) -> None:
    value = {
        "metadata": {"name": "db", "namespace": "db"},
        "spec": {"selector": {}, **limit},
        "status": {"currentHealthy": 2},
    }
    assert reason(POD, decode_model(Pdb, value)) == (
        "it expects no pods, because its pods have no controller with a replica count"
    )


def test_pdb_without_a_selector_matches_no_pod_and_an_empty_selector_all() -> None:
    metadata = {"name": "all", "namespace": "db"}
    nobody = decode_model(Pdb, {"metadata": metadata})
    everybody = decode_model(Pdb, {"metadata": metadata, "spec": {"selector": {}}})
    assert pdbs_for_pod(POD, [nobody, everybody]) == (everybody,)


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        ({}, WANTS_TWO),
        (
            {"desiredHealthy": 1, "currentHealthy": 1},
            "it needs 1 healthy pod and has none to spare",
        ),
        (
            {"desiredHealthy": 1},
            "other evictions have used up its disruptions, or its status is out of date",
        ),
        (
            {"desiredHealthy": 0, "expectedPods": 0},
            "it sets neither minAvailable nor maxUnavailable, and so allows no disruption",
        ),
        ({"disruptionsAllowed": -1}, WANTS_TWO),
        ({"disruptionsAllowed": 1}, None),
        ({"disruptionsAllowed": 1, "observedGeneration": 0}, "its status is out of date"),
        (
            {"disruptionsAllowed": 1, "disruptedPods": dict.fromkeys(map(str, range(2001)))},
            "too many evictions are in progress",
        ),
        (
            {"disruptionsAllowed": 1, "disruptedPods": dict.fromkeys(map(str, range(2000)))},
            None,
        ),
        (
            {
                "conditions": [
                    {
                        "type": "DisruptionAllowed",
                        "status": "False",
                        "reason": "SyncFailed",
                        "message": "no scale",
                    }
                ]
            },
            "its status cannot be computed: no scale",
        ),
        (
            {"conditions": [{"type": "DisruptionAllowed", "status": "False", "reason": "x"}]},
            WANTS_TWO,
        ),
    ],
)
def test_pdb_denial_of_a_healthy_pod_gives_the_reason(
    status: dict[str, Any], expected: str | None
) -> None:
    assert MOST_DISRUPTED == 2000
    assert reason(POD, budget(**status)) == expected


@pytest.mark.parametrize(
    ("policy", "status", "expected"),
    [
        ("AlwaysAllow", {"currentHealthy": 0}, None),
        ("IfHealthyBudget", {}, None),
        ("", {}, None),
        ("", {"currentHealthy": 1}, "it needs 2 healthy pods and has 1"),
        ("", {"desiredHealthy": 0, "currentHealthy": 0}, NONE_HEALTHY),
        ("", {"currentHealthy": 1, "disruptionsAllowed": 1}, None),
    ],
)
def test_eviction_of_an_unready_pod_follows_the_unhealthy_pod_policy(
    policy: str, status: dict[str, Any], expected: str | None
) -> None:
    assert reason(POD._replace(is_ready=False), budget(policy=policy, **status)) == expected


def test_pod_counts_in_a_pdb_denial_are_reworded_only_if_they_mislead() -> None:
    cause = "The disruption budget db needs {} healthy pods and has {} currently".format
    assert clarify_counts(cause(2, 2)) == cause(2, 2)
    assert clarify_counts(cause(0, 0)) == f"The disruption budget db blocks it: {NONE_HEALTHY}"
    assert "other evictions" in clarify_counts(cause(1, 2))


def test_pod_with_two_pdbs_is_always_refused() -> None:
    generous = (budget("b", disruptionsAllowed=5), budget("a", "AlwaysAllow"))
    refusal = find_pdb_denial(POD, pdbs_for_pod(POD, generous))
    assert refusal is not None
    assert [each.metadata.name for each in refusal.budgets] == ["a", "b"]
    assert refusal.reason == "a pod with more than one PDB cannot be evicted"


def test_pdb_that_requires_all_pods_never_allows_a_disruption() -> None:
    assert budget(desiredHealthy=3).never_allows_disruption
    assert not budget().never_allows_disruption
    assert not budget(desiredHealthy=0, expectedPods=0).never_allows_disruption


@given(st.booleans(), st.integers(-2, 3), st.integers(0, 3), st.integers(0, 3))
def test_satisfied_pdb_allows_evicting_an_unready_pod(
    is_ready: bool,  # noqa: FBT001 - hypothesis passes them in order
    allowed: int,
    current: int,
    desired: int,
) -> None:
    one = budget(disruptionsAllowed=allowed, currentHealthy=current, desiredHealthy=desired)
    is_free = allowed > 0 or (not is_ready and current >= desired > 0)
    assert (reason(POD._replace(is_ready=is_ready), one) is None) == is_free


@pytest.mark.parametrize(
    ("spec", "text"),
    [
        ({}, "web"),
        ({"maxUnavailable": 0}, "web (maxUnavailable: 0)"),
        ({"minAvailable": "100%"}, "web (minAvailable: 100%)"),
    ],
)
def test_pdb_is_named_with_its_setting(spec, text):
    document = {"metadata": {"name": "web"}, "spec": spec}
    assert decode_model(Pdb, document).name_and_setting == text
