"""JSON output of ``usher drain``. Every key is always present."""

from collections.abc import Iterable, Sequence
from typing import Any

from cli.drain.outcomes import DepartedPod
from cli.drain.planning import RemainingPod
from cli.forecast.preflight.check import DrainEffect
from cli.forecast.preflight.results import PreflightResult
lazy from cli.forecast.prediction.outages import Outage


def preflight_json(
    outlooks: Sequence[PreflightResult], outages: Sequence[Outage] = ()
) -> dict[str, Any]:
    """Build the JSON output of ``--dry-run``: the preflight result of each pod."""
    return {
        "isRefused": any(result.has_effect(DrainEffect.REFUSE) for result in outlooks),
        "isBlocked": any(result.has_effect(DrainEffect.BLOCK) for result in outlooks),
        "pods": [_preflight_result_json(result) for result in outlooks],
        "goesDown": [each.subject for each in outages],
    }


def remaining_pods_json(left: Iterable[RemainingPod]) -> dict[str, Any]:
    """Build the JSON that ends a drain's output: the pods that were not evicted, and why."""
    return {
        "left": [
            {**each.pod._asdict(), "uid": each.uid, "node": each.node, "reason": each.reason}
            for each in left
        ]
    }


def departed_pods_json(departed: Iterable[DepartedPod]) -> dict[str, Any]:
    return {
        "notPrepared": [
            {
                **pod.key._asdict(),
                "uid": pod.metadata.uid,
                "node": pod.spec.node_name,
                "outcome": verdict.outcome.value,
                "reason": verdict.reason,
            }
            for pod, verdict in departed
        ]
    }


def _preflight_result_json(result: PreflightResult) -> dict[str, Any]:
    return {
        **result.pod.key._asdict(),
        "uid": result.pod.metadata.uid,
        "node": result.pod.spec.node_name,
        "stays": result.is_skipped or result.is_kept,
        "responders": list(result.responders),
        "longestSeconds": int(result.total_timeout.total_seconds()),
        "waitSeconds": int(result.wait.limit.total_seconds()),
        "budgets": [
            {
                "name": budget.metadata.name,
                "disruptionsAllowed": budget.status.disruptions_allowed,
            }
            for budget in result.budgets
        ],
        "remarks": [
            {"reason": finding.reason, "effect": str(finding.effect), "message": finding.text}
            for finding in result.remarks
        ],
    }
