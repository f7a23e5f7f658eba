"""Models of ``lifecycle.k8s.io/v1alpha1`` and of a pod's responders, with their constraints.

Decoding checks types only. Limits are :mod:`rules.constraints`, because msgspec's own would reject
updates of stored objects that predate a limit, and would not use Kubernetes' messages. An absent
field has Go's zero value: "" for a string, () for a list, None for a pointer.

Source: ``k8s.io/api/lifecycle/v1alpha1/types.go``, ``k8s.io/api/core/v1/types.go`` and
``k8s.io/apimachinery/pkg/apis/meta/v1/types.go`` of Kubernetes :data:`UPSTREAM_VERSION`.
"""

from datetime import datetime
from enum import StrEnum
from typing import TYPE_CHECKING, Annotated, Any, Final, TypeAlias, dataclass_transform

from msgspec import Meta, Struct, field

from rules.constraints import (
    DnsSubdomain,
    ExactlyOneMember,
    Immutable,
    Maximum,
    MaxItems,
    MaxLength,
    Minimum,
    NeverDecreases,
    NeverUnset,
    OneOf,
    PrefixedKey,
    Required,
    SetOnce,
    Unique,
    UnreservedDomain,
    UnreservedPriority,
    Uuid,
)

UPSTREAM_VERSION: Final = "1.37.2"
"""The Kubernetes release whose admission decisions these rules match."""

GROUP: Final = "lifecycle.k8s.io"
VERSION: Final = "v1alpha1"
API_VERSION: Final = f"{GROUP}/{VERSION}"

EVICTOR: Final = "imperative-eviction.k8s.io/evictor"
"""The default responder, which calls ``pods/<name>/eviction`` (types.go)."""
EVICTOR_PRIORITY: Final = 100
"""The only valid priority of the evictor (pkg/apis/lifecycle/validation)."""
MANAGING_PRIORITY: Final = 10_000
"""The recommended priority for a pod's own controller (types.go, ``priority``)."""

MAX_CONDITIONS: Final = 100
MAX_REQUESTERS: Final = 100
MAX_POD_RESPONDERS: Final = 10
MAX_TARGET_RESPONDERS: Final = MAX_POD_RESPONDERS + 1
"""A pod's own responders and the evictor."""
MAX_PRIORITY: Final = 100_000
MAX_MESSAGE: Final = 4000
"""Maximum length of a responder's message, in characters."""

RESPONDERS_ANNOTATION: Final = "usher.dev/eviction-responders"
"""Carries ``spec.evictionResponders`` as JSON where pods do not have that field."""
TERMINAL_PHASES: Final = frozenset({"Failed", "Succeeded"})
"""The phases of a finished pod (core/v1, ``PodPhase``)."""
MIRROR_ANNOTATION: Final = "kubernetes.io/config.mirror"
"""Marks the mirror of a static pod (core/v1, ``MirrorPodAnnotationKey``)."""


class Intent(StrEnum):
    """A requester's intent (``EvictionRequestIntent``, ``RequesterIntent``)."""

    EVICTION = "Eviction"
    WITHDRAWN = "Withdrawn"


class ResponderState(StrEnum):
    """The state of a responder (``ResponderStateType``)."""

    INACTIVE = "Inactive"
    ACTIVE = "Active"
    INTERRUPTED = "Interrupted"
    CANCELED = "Canceled"
    COMPLETED = "Completed"


class ConditionType(StrEnum):
    """The conditions that the API defines (``EvictionConditionType``)."""

    TARGET_EVICTED = "TargetEvicted"
    FAILED = "Failed"


class ConditionStatus(StrEnum):
    """The three values of a condition (``metav1.ConditionStatus``)."""

    TRUE = "True"
    FALSE = "False"
    UNKNOWN = "Unknown"


if TYPE_CHECKING:
    Time: TypeAlias = datetime
    ServedTime: TypeAlias = datetime
else:

    class _DatetimeMeta(type):
        __instancecheck__ = datetime.__instancecheck__

    class Time(metaclass=_DatetimeMeta):
        """A datetime that is parsed as Go parses it.

        msgspec accepts more formats than Go. This distinct type makes it call the hook in
        :mod:`rules.model.decode` instead.
        """

    class ServedTime(Time):
        """A time that may also be in the year -1 or 10000, as the API server writes some in UTC."""


Int32: TypeAlias = Annotated[int, Meta(ge=-(2**31), le=2**31 - 1)]
Int64: TypeAlias = Annotated[int, Meta(ge=-(2**63), le=2**63 - 1)]


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
class ApiType(Struct, frozen=True, gc=False, rename="camel", omit_defaults=True):
    """Base of all API models: camelCase in JSON, and unknown fields are ignored.

    Models hold no reference cycles, so the garbage collector does not track them.
    """


UNREAD_METADATA: Final = frozenset({"managedFields", "selfLink"})
"""Fields of ``metav1.ObjectMeta`` that no rule reads."""


class OwnerReference(ApiType):
    """``metav1.OwnerReference``."""

    api_version: str = ""
    kind: str = ""
    name: str = ""
    uid: str = ""
    controller: bool | None = None
    block_owner_deletion: bool | None = None


class ObjectMeta(ApiType):
    """``metav1.ObjectMeta`` without the fields in :data:`UNREAD_METADATA`."""

    name: str = ""
    generate_name: str = ""
    namespace: str = ""
    uid: str = ""
    resource_version: str = ""
    generation: Int64 = 0
    creation_timestamp: Time | None = None
    deletion_timestamp: Time | None = None
    deletion_grace_period_seconds: Int64 | None = None
    labels: dict[str, str] = {}
    annotations: dict[str, str] = {}
    owner_references: tuple[OwnerReference, ...] = ()
    finalizers: tuple[str, ...] = ()


class Condition(ApiType):
    """``metav1.Condition``, validated by the rule ``well-formed-conditions``."""

    type: str = ""
    status: str = ""
    observed_generation: Int64 = 0
    last_transition_time: Time | None = None
    reason: str = ""
    message: str = ""


Conditions: TypeAlias = Annotated[tuple[Condition, ...], MaxItems(MAX_CONDITIONS)]
ObservedGeneration: TypeAlias = Annotated[Int64 | None, NeverUnset(), Minimum(1), NeverDecreases()]


class PodReference(ApiType):
    """A pod in the same namespace (``EvictionPodReference``)."""

    name: Annotated[str, Required(), DnsSubdomain()] = ""
    uid: Annotated[str, Required(), Uuid()] = ""


class Target(ApiType):
    """The object to evict (``EvictionTarget``, ``EvictionRequestTarget``)."""

    pod: PodReference | None = None


TargetField: TypeAlias = Annotated[Target, Immutable(), ExactlyOneMember(("pod",))]


class EvictionRequestSpec(ApiType):
    target: TargetField = Target()
    requester: Annotated[str, Immutable(), Required(), UnreservedDomain(), PrefixedKey()] = ""
    intent: Annotated[str, Required(), OneOf(tuple(Intent))] = ""


class EvictionRequestStatus(ApiType):
    """An EvictionRequest's status. Unlike in an Eviction, a True condition can become False."""

    conditions: Conditions = ()
    observed_generation: ObservedGeneration = None


class EvictionRequest(ApiType):
    """One requester's request to evict a pod."""

    api_version: str = ""
    kind: str = ""
    metadata: ObjectMeta = ObjectMeta()
    spec: EvictionRequestSpec = EvictionRequestSpec()
    status: EvictionRequestStatus = EvictionRequestStatus()


class EvictionSpec(ApiType):
    target: TargetField = Target()


class Requester(ApiType):
    name: Annotated[str, Required(), PrefixedKey()] = ""
    intent: Annotated[str, Required(), OneOf(tuple(Intent))] = ""


class TargetResponder(ApiType):
    """A responder's priority and state, written by the controller."""

    name: Annotated[str, Required(), PrefixedKey()] = ""
    priority: Annotated[Int32 | None, Required(), SetOnce(), Maximum(MAX_PRIORITY), Minimum(0)] = (
        None
    )
    state: Annotated[str, Required(), OneOf(tuple(ResponderState))] = ""


class ResponderStatus(ApiType):
    """A responder's progress report, written by the responder.

    ``message`` distinguishes unset from "", as a Go pointer does.
    """

    name: Annotated[str, Required(), PrefixedKey()] = ""
    start_time: Annotated[Time | None, SetOnce()] = None
    heartbeat_time: Time | None = None
    expected_completion_time: Time | None = None
    completion_time: Annotated[Time | None, SetOnce()] = None
    message: Annotated[str | None, MaxLength(MAX_MESSAGE)] = None


class EvictionStatus(ApiType):
    conditions: Conditions = ()
    observed_generation: ObservedGeneration = None
    requesters: Annotated[tuple[Requester, ...], MaxItems(MAX_REQUESTERS), Unique("name")] = ()
    target_responders: Annotated[
        tuple[TargetResponder, ...], MaxItems(MAX_TARGET_RESPONDERS), Unique("name")
    ] = ()
    responders: Annotated[
        tuple[ResponderStatus, ...], MaxItems(MAX_TARGET_RESPONDERS), Unique("name")
    ] = ()


class Eviction(ApiType):
    """Tracks the eviction of one pod for all of its requesters."""

    api_version: str = ""
    kind: str = ""
    metadata: ObjectMeta = ObjectMeta()
    spec: EvictionSpec = EvictionSpec()
    status: EvictionStatus = EvictionStatus()


class EvictionResponder(ApiType):
    """A responder that a pod registers (core/v1 ``EvictionResponder``)."""

    name: Annotated[str, Required(), UnreservedDomain(), PrefixedKey()] = ""
    priority: Annotated[
        Int32 | None, Required(), UnreservedPriority(), Maximum(MAX_PRIORITY), Minimum(0)
    ] = None


PodResponders: TypeAlias = Annotated[
    tuple[EvictionResponder, ...], MaxItems(MAX_POD_RESPONDERS), Unique("name")
]


class PodSpec(ApiType):
    """The fields of a pod's spec that concern eviction."""

    eviction_responders: PodResponders = ()
    scheduling_group: Any = None


class Pod(ApiType):
    """A pod or pod template for admission. Narrow, because the webhook decodes every write."""

    metadata: ObjectMeta = ObjectMeta()
    spec: PodSpec = PodSpec()
