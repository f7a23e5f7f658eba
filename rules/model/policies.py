"""Models of the responder policies (``usher.dev/v1alpha1``), and label selector matching.

A policy's responders have the same constraints as a pod's.
Source of the selectors: apimachinery ``pkg/apis/meta/v1/types.go``, Kubernetes 1.37.2.
"""

import re
from collections.abc import Mapping
from enum import StrEnum
from typing import Annotated, Final, TypeAlias

from msgspec import field
from msgspec.structs import force_setattr

from rules.constraints import MaxItems, Minimum, OneOf, Required
from rules.model.api import (
    MAX_PRIORITY,
    ApiType,
    Conditions,
    EvictionResponder,
    Int32,
    ObjectMeta,
    ObservedGeneration,
    PodResponders,
)
from rules.text.formats import MAX_LABEL_BYTES, MAX_LONG_NAME_BYTES

POLICY_GROUP: Final = "usher.dev"
POLICY_VERSION: Final = "v1alpha1"
POLICY_API_VERSION: Final = f"{POLICY_GROUP}/{POLICY_VERSION}"

SURGE_RESPONDER: Final = "surge.usher.dev/replace"
"""The built-in responder that starts a replacement before the pod is removed."""
SURGE_LABEL: Final = "usher.dev/surge"
"""The label with which a pod opts in to surge, or out of it."""
WAIT_RESPONDER: Final = "wait.usher.dev/policy"
"""The built-in responder that a policy's ``wait`` registers."""
EFFECTIVE: Final = "Effective"
"""The type of a policy's only condition, and its reason when it is True."""
WEEKDAYS: Final = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
"""Day names in the order of ``date.weekday``."""
MAX_WINDOWS: Final = 20
MAX_PROBE_PATH: Final = 1024

# The size limits of a ResponderPolicy. They are not field constraints, which would also apply to a
# ClusterResponderPolicy, and would make a larger stored policy invalid.
MAX_SELECTOR_TERMS: Final = 50
"""For a selector's ``matchLabels``, and for its ``matchExpressions``."""
MAX_SELECTOR_VALUES: Final = 1000
"""For all of a selector's expressions together."""
TOO_MANY_VALUES: Final = f"must have at most {MAX_SELECTOR_VALUES} values in total"
MAX_LABEL_KEY: Final = MAX_LONG_NAME_BYTES + len("/") + MAX_LABEL_BYTES
MAX_WAIT_TEXT: Final = 64
"""For a duration, a day, a time of day, a time zone and a port's name."""

_DAY_NAMES: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_DAYS: Final = {word: name[:3].title() for name in _DAY_NAMES for word in (name, name[:3])}


class Operator(StrEnum):
    """How a selector compares a label with values (``LabelSelectorOperator``)."""

    IN = "In"
    NOT_IN = "NotIn"
    EXISTS = "Exists"
    DOES_NOT_EXIST = "DoesNotExist"


COMPARING: Final = (Operator.IN, Operator.NOT_IN)
"""The operators that need values; the others may not have any."""


class LabelRequirement(ApiType):
    """One condition on one label (``LabelSelectorRequirement``)."""

    key: Annotated[str, Required()] = ""
    operator: Annotated[str, Required(), OneOf(tuple(Operator))] = ""
    values: tuple[str, ...] = ()


class LabelSelector(ApiType):
    """``metav1.LabelSelector``. An empty selector matches everything."""

    match_labels: dict[str, str] = {}
    match_expressions: tuple[LabelRequirement, ...] = ()


class MaintenanceWindow(ApiType):
    """A recurring period in which pods may be evicted."""

    days: Annotated[tuple[str, ...], MaxItems(len(WEEKDAYS))] = ()
    start: Annotated[str, Required()] = field(name="from", default="")
    duration: Annotated[str, Required()] = field(name="for", default="")
    time_zone: str = ""

    def __post_init__(self) -> None:
        """Read ``saturday`` as ``Sat``, and ``2:00`` as ``02:00``."""
        if self.days:
            force_setattr(self, "days", tuple(_DAYS.get(day.lower(), day) for day in self.days))
        if re.fullmatch("[0-9]:[0-5][0-9]", self.start):
            force_setattr(self, "start", f"0{self.start}")


class HttpGet(ApiType):
    """An endpoint on the pod's own IP. It has no host, scheme or headers, by design."""

    port: Annotated[Int32 | str | None, Required()] = None
    """The name or number of a port that the pod declares."""
    path: str = ""
    """The path, with an optional query. Empty means ``/``."""


class WaitUntil(ApiType):
    """A question to the pod, which is held until it answers yes."""

    http_get: Annotated[HttpGet | None, Required()] = None


class WaitSpec(ApiType):
    """A policy's ``spec.wait``: when, and for how long, to delay a pod's eviction."""

    at_most: Annotated[str, Required()] = ""
    while_: LabelSelector | None = field(name="while", default=None)
    min_age: str = ""
    windows: Annotated[tuple[MaintenanceWindow, ...], MaxItems(MAX_WINDOWS)] = ()
    while_annotated: bool = False
    until: WaitUntil | None = None
    keep_available: bool = False


class _PolicySpecBase(ApiType, kw_only=True):
    """Base class that gives the policy specs ``wait`` without shifting positional arguments."""

    wait: WaitSpec | None = None


class ResponderPolicySpec(_PolicySpecBase):
    pod_selector: Annotated[LabelSelector | None, Required()] = None
    responders: PodResponders = ()


class ClusterResponderPolicySpec(ResponderPolicySpec):
    """A ResponderPolicy's spec plus a namespace selector; None selects all namespaces."""

    namespace_selector: LabelSelector | None = None


class PolicyStatus(ApiType):
    observed_generation: ObservedGeneration = None
    matched_pods: Annotated[Int32 | None, Minimum(0)] = None
    pods_without_responders: Annotated[Int32 | None, Minimum(0)] = None
    conditions: Conditions = ()


class ResponderPolicy(ApiType):
    """A custom resource that adds responders to the matching pods in its namespace."""

    api_version: str = ""
    kind: str = ""
    metadata: ObjectMeta = ObjectMeta()
    spec: ResponderPolicySpec = ResponderPolicySpec()
    status: PolicyStatus = PolicyStatus()


class ClusterResponderPolicy(ApiType):
    """A cluster-scoped custom resource that adds responders to the matching pods."""

    api_version: str = ""
    kind: str = ""
    metadata: ObjectMeta = ObjectMeta()
    spec: ClusterResponderPolicySpec = ClusterResponderPolicySpec()
    status: PolicyStatus = PolicyStatus()


AnyPolicy: TypeAlias = ResponderPolicy | ClusterResponderPolicy


def policy_selects_pod(
    policy: AnyPolicy, pod_labels: Mapping[str, str], namespace_labels: Mapping[str, str]
) -> bool:
    """Whether the policy's selectors match a pod and its namespace."""
    if not selector_matches(policy.spec.pod_selector, pod_labels):
        return False
    if isinstance(policy, ClusterResponderPolicy):
        return selector_matches(policy.spec.namespace_selector, namespace_labels)
    return True


def registered_responders(spec: ResponderPolicySpec) -> tuple[EvictionResponder, ...]:
    """The responders that a policy adds to a pod.

    The wait responder has the highest priority: the others may take the pod out of service.
    """
    if spec.wait is None:
        return spec.responders
    return (EvictionResponder(WAIT_RESPONDER, MAX_PRIORITY), *spec.responders)


def selector_matches(selector: LabelSelector | None, labels: Mapping[str, str]) -> bool:
    """Whether ``labels`` match a valid ``selector``. None matches everything."""
    if selector is None:
        return True
    return all(labels.get(key) == value for key, value in selector.match_labels.items()) and all(
        _matches_requirement(requirement, labels) for requirement in selector.match_expressions
    )


def _matches_requirement(requirement: LabelRequirement, labels: Mapping[str, str]) -> bool:
    value = labels.get(requirement.key)
    match requirement.operator:
        case Operator.IN:
            return value in requirement.values
        case Operator.NOT_IN:  # holds without the label, too
            return value not in requirement.values
        case Operator.EXISTS:
            return value is not None
        case _:
            return value is None
