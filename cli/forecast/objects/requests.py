"""What a pod takes of its node, and what its replacement asks for. No I/O.

One rule counts all resources. Source: ``PodRequests`` in Kubernetes' component-helpers/resource.
"""

import math
import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from decimal import Decimal
from functools import lru_cache
from typing import Any, Final, NamedTuple, TypeAlias

from msgspec import structs

from drain.objects.pod import Pod
from drain.objects.pod_spec import Container, PodSpec, Resources
from rules.model.lifecycle.states import condition_of

MILLI: Final = 1000
COMMON_RESOURCES: Final = ("cpu", "memory", "pods")
"""Those that every node has."""
_MULTIPLES: Final = {
    **{unit: Decimal(1000) ** power for power, unit in enumerate([*"num", "", *"kMGTPE"], -3)},
    **{f"{unit}i": Decimal(1024) ** power for power, unit in enumerate("KMGTPE", 1)},
}
_match_quantity: Final = re.compile(r"(\d+(?:\.\d+)?(?:[eE][-+]?\d{1,3})?)([a-zA-Z]*)").fullmatch

Requests: TypeAlias = Counter[str]
"""Thousandths of each resource."""


class Demand(NamedTuple):
    used: Requests
    """What the pod takes of its node."""
    wanted: Requests
    """What its replacement asks for."""
    wanted_at_most: Requests
    """The same, if admission raises the template's requests to those that the pod has."""
    unlisted: Sequence[str]
    """What the pod has although its node does not list it. Something else provides that."""


def read_demand(pod: Pod, template: PodSpec | None, allocatable: Mapping[str, Any]) -> Demand:
    own = _requests_of(pod.spec)
    wanted = _requests_of(_as_admitted(template, pod.spec)) if template else own
    unlisted = [name for name in own if name not in allocatable and name not in COMMON_RESOURCES]
    for name in unlisted:
        del own[name], wanted[name]
    at_most = own if wanted == own else wanted | own
    return Demand(_during_resize(pod, own), wanted, at_most, unlisted)


def _requests_of(spec: PodSpec) -> Requests:
    total = container_total(spec, _requested)
    for name, amount in in_thousandths(spec.resources.limits).items():
        total[name] = total[name] or amount
    for name, amount in in_thousandths(spec.resources.requests).items():
        total[name] = amount
    total.update(in_thousandths(spec.overhead), pods=MILLI)
    return +total


def _requested(container: Container) -> dict[str, Any]:
    """A request defaults to the limit. The API server fills that in only for a pod."""
    return container.resources.limits | container.resources.requests


def container_total(
    spec: PodSpec, quantities: Callable[[Container], Mapping[str, Any]]
) -> Requests:
    """Init containers run one at a time, beside the sidecars that have started before them."""
    total: Requests = Counter()
    peak: Requests = Counter()
    for container in spec.init_containers:
        own = Counter(in_thousandths(quantities(container)))
        peak |= total + own
        if container.restart_policy == "Always":
            total += own
    for container in spec.containers:
        total.update(in_thousandths(quantities(container)))
    return total | peak if peak else total


def _during_resize(pod: Pod, in_spec: Requests) -> Requests:
    """A pod keeps what the kubelet has given it until an in-place resize has finished."""
    status = pod.status
    given = {
        each.name: each for each in (*status.container_statuses, *status.init_container_statuses)
    }
    if not any(each.allocated_resources or each.resources.requests for each in given.values()):
        return in_spec

    def allocated(container: Container) -> Mapping[str, Any]:
        found = given.get(container.name)
        return (found and found.allocated_resources) or _requested(container)

    def applied(container: Container) -> Mapping[str, Any]:
        found = given.get(container.name)
        return (found and found.resources.requests) or allocated(container)

    used = container_total(pod.spec, allocated) | container_total(pod.spec, applied)
    used.update(in_thousandths(pod.spec.overhead), pods=MILLI)
    used |= Counter(in_thousandths(status.resources.requests))
    pending = condition_of(status.conditions, "PodResizePending")
    return used if pending and pending.reason == "Infeasible" else used | in_spec


def _as_admitted(template: PodSpec, running: PodSpec) -> PodSpec:
    """Admission will add again what the template lacks, such as defaults and sidecars."""
    resources = running.resources
    stated = template.resources.limits.keys() | template.resources.requests.keys()
    kept = {name: each for name, each in resources.requests.items() if name not in stated}
    return structs.replace(
        running,
        containers=_merge_containers(template.containers, running.containers),
        init_containers=_merge_containers(template.init_containers, running.init_containers),
        resources=Resources(template.resources.limits, kept | template.resources.requests),
    )


def _merge_containers(
    declared: Sequence[Container], running: Sequence[Container]
) -> tuple[Container, ...]:
    injected, merged = {each.name: each for each in running}, []
    for container in declared:
        requests = _requested(injected.pop(container.name, container)) | _requested(container)
        merged.append(structs.replace(container, resources=Resources(requests=requests)))
    return (*injected.values(), *merged)


def in_thousandths(quantities: Mapping[str, Any]) -> dict[str, int]:
    return {name: _thousandths(str(each)) for name, each in quantities.items()}


@lru_cache(maxsize=4096)
def _thousandths(text: str) -> int:
    return math.ceil(parse_quantity(text) * MILLI)


def parse_quantity(text: str) -> Decimal:
    """Parse the canonical form that the API server returns, such as ``500m`` or ``2Gi``."""
    match = _match_quantity(text)
    return Decimal(match[1]) * _MULTIPLES.get(match[2], 1) if match else Decimal()
