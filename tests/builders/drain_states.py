"""What ``usher drain`` plans for some pods, requests and Evictions."""

from datetime import datetime
from typing import Final

from cli.drain.planning import DrainHistory, DrainState, plan_drain
from cli.drain.spec import DrainSpec
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.results import check_pod
from cli.status.overview import PodEviction
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.api import EvictionRequest
from rules.text.times import ZERO
from tests.builders.drained_pods import NOW

DRAIN_SPEC: Final = DrainSpec(("node-1",))


def drain_state(
    *pods: Pod,
    requests: dict[Key, EvictionRequest] | None = None,
    evictions: dict[str, PodEviction] | None = None,
    order: DrainSpec = DRAIN_SPEC,
    memory: DrainHistory | None = None,
    now: datetime = ZERO,
) -> DrainState:
    outlooks = [check_pod(one, PreflightContext(NOW)) for one in pods]
    history = memory or DrainHistory(NOW)
    return plan_drain(outlooks, requests or {}, evictions or {}, order, history, now=now)
