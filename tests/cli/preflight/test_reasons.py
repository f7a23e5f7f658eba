"""The preflight checks, one by one and in combination."""

import pkgutil
from dataclasses import replace
from datetime import timedelta
from typing import Any, Final

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cli.connection.controller_settings import read_controller_settings
from cli.forecast.preflight import reasons
from cli.forecast.preflight.catalog import REASONS
from cli.forecast.preflight.check import AcceptedRisks, DrainEffect, PreflightContext
from cli.forecast.preflight.results import PreflightResult, check_pod, responders_that_reported
from drain.objects.pod import Pod
from rules.model.api import MIRROR_ANNOTATION, RESPONDERS_ANNOTATION, Eviction
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.rule_parts.mutation import ApiMode
from tests.builders.drained_pods import (
    FAILOVER,
    NOW,
    PROXY,
    annotated,
    budget,
    declared,
    owner,
    pod,
)
from tests.examples.shell import page

STRICT: Final = PreflightContext(NOW)
LENIENT: Final = PreflightContext(
    NOW, AcceptedRisks(ignore_daemonsets=True, delete_emptydir_data=True, force=True)
)
SCRATCH: Final = {"volumes": [{"name": "a"}, {"name": "b", "emptyDir": {}}]}
DELETED: Final = {"deletionTimestamp": "2026-07-01T12:00:00Z"}
OF_DAEMON_SET: Final = {"ownerReferences": [owner("DaemonSet")]}


def remarks(result: PreflightResult) -> list[tuple[str, str]]:
    return [(remark.reason, remark.effect) for remark in result.remarks]


@pytest.mark.parametrize(
    "module", list(pkgutil.iter_modules(reasons.__path__)), ids=lambda m: m.name
)
def test_every_module_is_listed_once_under_its_own_name(module: pkgutil.ModuleInfo) -> None:
    name = module.name.replace("_", "-")
    assert [reason.name for reason in REASONS].count(name) == 1


@pytest.mark.parametrize("name", [reason.name for reason in REASONS])
def test_manual_describes_each_reason_once(name: str) -> None:
    assert (page("rules.md") + page("findings.md")).count(f"### {name}\n") == 1


@pytest.mark.parametrize(
    ("one", "strict", "lenient"),
    [
        (pod(), [], []),
        (pod(phase="Succeeded", **SCRATCH), [("ended-pod", "leave")], [("ended-pod", "leave")]),
        (pod(phase="Failed", ownerReferences=[]), [("ended-pod", "leave")], ...),
        (
            pod(**OF_DAEMON_SET, **SCRATCH),
            [("daemon-set-pod", "refuse")],
            [("daemon-set-pod", "leave")],
        ),
        (pod(**OF_DAEMON_SET, **DELETED), [("daemon-set-pod", "refuse")], ...),
        (pod(ownerReferences=[owner("DaemonSet", "acme.io/v1")]), [], []),
        (
            pod(annotations={MIRROR_ANNOTATION: "x"}, ownerReferences=[]),
            [("mirror-pod", "leave")],
            [("mirror-pod", "leave")],
        ),
        (pod(**SCRATCH), [("local-data", "refuse")], [("local-data", "warn")]),
        (pod(ownerReferences=[]), [("bare-pod", "refuse")], [("bare-pod", "warn")]),
        (pod(ownerReferences=[], **SCRATCH, **DELETED), [], []),
        (
            pod(ownerReferences=[], **SCRATCH),
            [("local-data", "refuse"), ("bare-pod", "refuse")],
            [("local-data", "warn"), ("bare-pod", "warn")],
        ),
        (
            pod(schedulingGroup={"podGroupName": "training"}),
            [("grouped-pod", "refuse")],
            [("grouped-pod", "refuse")],
        ),
        (
            pod(annotations={RESPONDERS_ANNOTATION: "{"}),
            [("unreadable-responders", "refuse")],
            [("unreadable-responders", "refuse")],
        ),
    ],
)
def test_drain_flags_decide_which_pods_are_refused(one: Pod, strict: Any, lenient: Any) -> None:
    assert remarks(check_pod(one, STRICT)) == strict
    if lenient is not ...:
        assert remarks(check_pod(one, LENIENT)) == lenient


@pytest.mark.parametrize(
    ("one", "mode", "is_misplaced"),
    [
        (pod(annotations=annotated(FAILOVER)), ApiMode.CRD, False),
        (pod(annotations=annotated(FAILOVER)), ApiMode.NATIVE, True),
        (pod(annotations=annotated(FAILOVER)), ApiMode.AUTO, False),
        (pod(evictionResponders=declared(FAILOVER)), ApiMode.CRD, True),
        (pod(evictionResponders=declared(FAILOVER)), ApiMode.NATIVE, False),
        (
            pod(evictionResponders=declared(FAILOVER), annotations=annotated(FAILOVER)),
            ApiMode.NATIVE,
            False,
        ),
        (pod(), ApiMode.NATIVE, False),
        (pod(annotations=annotated()), ApiMode.NATIVE, False),
    ],
)
def test_misplaced_responders_that_still_run_only_give_a_warning(
    one: Pod,
    mode: ApiMode,
    is_misplaced: bool,  # noqa: FBT001
) -> None:
    found = remarks(check_pod(one, replace(STRICT, mode=mode)))
    assert found == ([("misplaced-responders", "warn")] if is_misplaced else [])


@pytest.mark.parametrize("api_mode", [ApiMode.CRD, ApiMode.NATIVE])
@pytest.mark.parametrize(
    ("one", "lease", "is_blocked"),
    [
        (pod(annotations=annotated(FAILOVER)), {"usher.dev/mode": "auto"}, False),
        (pod(annotations=annotated(FAILOVER)), {"usher.dev/mode": "crd"}, False),
        (pod(annotations=annotated(FAILOVER)), {"usher.dev/mode": "native"}, True),
        (pod(annotations=annotated(FAILOVER)), {"usher.dev/upstream-controller": "active"}, True),
        (pod(evictionResponders=declared(FAILOVER)), {"usher.dev/mode": "auto"}, False),
        (pod(evictionResponders=declared(FAILOVER)), {"usher.dev/mode": "crd"}, True),
    ],
)
def test_responders_that_the_controller_ignores_block_the_drain(one, lease, is_blocked, api_mode):
    context = replace(STRICT, mode=api_mode, settings=read_controller_settings(lease))
    assert (("misplaced-responders", "block") in remarks(check_pod(one, context))) == is_blocked


def test_exhausted_or_overlapping_pdbs_are_reported() -> None:
    def check_with(*budgets: Any) -> PreflightResult:
        return check_pod(pod(), replace(STRICT, budgets=budgets))

    assert remarks(check_with(budget(allowed=1))) == []
    (spent,) = check_with(budget()).remarks
    assert (spent.reason, spent.effect) == ("spent-budget", DrainEffect.BLOCK)
    assert spent.text == (
        "is held by the PodDisruptionBudget web: it needs 1 healthy pod and has none to spare; "
        "fix its unready pods, or wait for them"
    )
    (always_closed,) = check_with(budget(expectedPods=1)).remarks
    assert always_closed.text.endswith("change the PDB to maxUnavailable: 1")
    (several,) = check_with(budget("b", allowed=1), budget("a", allowed=1)).remarks
    assert several.reason == "several-budgets"
    assert "has the PodDisruptionBudgets a and b:" in several.text
    assert [each.metadata.name for each in check_with(budget("b"), budget("a")).budgets] == [
        "a",
        "b",
    ]


def test_responders_that_never_reported_get_a_warning() -> None:
    one = pod(annotations=annotated(FAILOVER, PROXY))
    assert remarks(check_pod(one, STRICT)) == []
    known = replace(STRICT, heard=frozenset({PROXY}))
    (remark,) = check_pod(one, known).remarks
    assert (remark.reason, remark.effect) == ("unheard-responders", DrainEffect.WARN)
    assert remark.text == (
        f"has responders with no earlier report in its namespace ({FAILOVER}); "
        "it waits 20m if they are not running; check their names and logs"
    )
    (both,) = check_pod(one, replace(STRICT, heard=frozenset())).remarks
    assert "waits 40m if" in both.text


def test_built_in_responders_get_no_warning() -> None:
    one = pod(annotations=annotated(SURGE_RESPONDER, WAIT_RESPONDER))
    assert remarks(check_pod(one, replace(STRICT, heard=frozenset()))) == []


@pytest.mark.parametrize(
    ("kind", "desired", "effect"),
    [
        ("Deployment", 1, "warn"),
        ("Deployment", 2, "block"),
        ("ReplicaSet", 1, "block"),
        ("Rollout", 1, "block"),
        ("StatefulSet", 1, "block"),
    ],
)
def test_preflight_expects_surge_to_unblock_a_pdb_only_for_a_deployment_that_can_satisfy_it(
    kind: str, desired: int, effect: str
) -> None:
    label = {"Deployment": "pod-template-hash", "Rollout": "rollouts-pod-template-hash"}.get(kind)
    reference = owner("ReplicaSet" if label else kind) | {"name": "web-5f7c"}
    labels = {"app": "web", label or "other": "5f7c"}
    one = pod(annotations=annotated(SURGE_RESPONDER), ownerReferences=[reference], labels=labels)
    context = replace(STRICT, budgets=(budget(expectedPods=1, desiredHealthy=desired),))
    assert remarks(check_pod(one, context)) == [("spent-budget", effect)]


def test_responder_with_only_a_start_time_does_not_count_as_having_reported() -> None:
    instant = "2026-07-01T12:00:00Z"
    reports = [
        {"name": "a.io/started", "startTime": instant},
        {"name": "a.io/alive", "startTime": instant, "heartbeatTime": instant},
        {"name": "a.io/swift", "startTime": instant, "completionTime": instant},
        {"name": "a.io/failing", "startTime": instant, "message": "Failed: OSError"},
    ]
    eviction = decode_model(Eviction, {"status": {"responders": reports}})
    assert responders_that_reported([eviction]) == {"a.io/alive", "a.io/swift", "a.io/failing"}


def test_preflight_lists_a_pods_responders_and_their_total_timeout() -> None:
    result = check_pod(pod(annotations=annotated(FAILOVER, PROXY)), STRICT)
    assert result.responders == (PROXY, FAILOVER)
    assert result.total_timeout == timedelta(minutes=40)
    deleted = check_pod(pod(annotations=annotated(FAILOVER), **DELETED), STRICT)
    assert (deleted.responders, deleted.total_timeout) == ((), timedelta())


FLAGS: Final = st.builds(AcceptedRisks, st.booleans(), st.booleans(), st.booleans())
PODS: Final = st.builds(
    pod,
    phase=st.sampled_from(["Pending", "Running", "Succeeded", "Failed", ""]),
    ownerReferences=st.sampled_from([[], [owner()], [owner("DaemonSet")]]),
    volumes=st.sampled_from([[], SCRATCH["volumes"]]),
    annotations=st.sampled_from(
        [{}, {MIRROR_ANNOTATION: ""}, annotated(FAILOVER), {RESPONDERS_ANNOTATION: "{"}]
    ),
    deletionTimestamp=st.sampled_from([None, DELETED["deletionTimestamp"]]),
    schedulingGroup=st.sampled_from([None, {}]),
)


@given(PODS, FLAGS, st.lists(st.builds(budget, allowed=st.integers(-1, 2)), max_size=2))
def test_adding_a_flag_never_refuses_more_pods(
    one: Pod, permits: AcceptedRisks, budgets: list[Any]
) -> None:
    """Also, a pod that stays gets no other remark, no responders and no PDB."""
    context = PreflightContext(NOW, permits, tuple(budgets), ApiMode.NATIVE, frozenset())
    result = check_pod(one, context)
    lenient = check_pod(one, replace(context, permits=LENIENT.permits))
    assert {r.reason for r in lenient.remarks if r.effect is DrainEffect.REFUSE} <= {
        r.reason for r in result.remarks if r.effect is DrainEffect.REFUSE
    }
    if result.is_skipped:
        assert len(result.remarks) == 1
        assert not result.responders
        assert not result.budgets
    named = {reason.name: reason.effects for reason in REASONS}
    assert all(remark.effect in named[remark.reason] for remark in result.remarks)
