"""The controller's real parts, wired as in ``controller/app.py``, on a test's cluster."""

from collections.abc import Callable
from datetime import datetime
from functools import partial
from typing import Any

from cluster.leases.controller_lease import UnelectedLeader
from cluster.resources import EVICTION_REQUESTS, EVICTIONS, PODS
from controller.add_on_base import AddOnContext
from controller.eviction.caches import InformerCaches
from controller.eviction.planning.extensions import PlanningOptions
from controller.eviction.reconciler import Reconciler
from controller.eviction.verification import AssumptionVerifier
from controller.eviction.writer import Writer
from controller.evictor.evictor import Evictor
from controller.evictor.termination import termination_cause
from controller.evictor.uncached_check import UncachedCheck
from controller.metrics import Metrics
from rules.rule_parts.installation import WITHOUT_CHART
from rules.rule_parts.mutation import ApiMode


def ignore(*_: object) -> None:
    """A callback whose calls the test does not look at."""


def add_on_context(cluster: Any, **fields: Any) -> AddOnContext:
    """Return a leader's context, with ``fields`` instead of the defaults.

    No informer runs. The caches of policies and holds count as current, and are empty.
    """
    resources = (PODS.name, EVICTIONS.name, EVICTION_REQUESTS.name)
    parts = {
        "mode": ApiMode.AUTO,
        "view": InformerCaches(),
        "learn": dict.fromkeys(resources, ignore),
        "lead": UnelectedLeader(),
        "record": ignore,
        "metrics": Metrics(),
        "enqueue": ignore,
        "installation": WITHOUT_CHART,
        "is_standing_down": lambda: False,
        "stale_cache_reason": lambda: None,
    } | fields
    if "writer" not in parts:
        parts["writer"] = Writer(cluster, parts["metrics"], parts["learn"], parts["lead"].leads)
    core = AddOnContext(cluster=cluster, **parts)
    policies, holds = core.policies, core.wait_checker.holds
    for informer in (
        policies.policies,
        policies.cluster_policies,
        policies.namespaces,
        holds.informer,
    ):
        informer.not_ready_reason = None
    return core


def build_reconciler(
    core: AddOnContext, verifier: AssumptionVerifier, now: Callable[[], datetime]
) -> Reconciler:
    return Reconciler(
        core.view,
        core.writer,
        verifier,
        extras=PlanningOptions,
        record=core.record,
        metrics=core.metrics,
        now=now,
        policy_responders=partial(core.wait_checker.responders, has_surge=False),
        check_wait=core.wait_checker.attempt,
    )


def build_evictor(
    core: AddOnContext, verifier: AssumptionVerifier, now: Callable[[], datetime]
) -> Evictor:
    return Evictor(
        core.view,
        core.writer,
        verifier,
        metrics=core.metrics,
        record=core.record,
        now=now,
        termination_cause=partial(termination_cause, core.cluster, nodes=core.wait_checker.nodes),
        goes_last=core.wait_checker.goes_last,
        uncached=UncachedCheck(
            core.cluster, core.view, core.learn[EVICTION_REQUESTS.name], core.wait_checker.nodes
        ),
    )
