"""The surge planner's inputs, outputs and stored state.

:class:`Surge` and its parts are stored as JSON in a ConfigMap, so their field names and enum values
are a storage format. Add only fields with defaults, and no enum values: after a rollback, an
earlier release must still read the replica count to restore.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final, NamedTuple, TypeAlias

from msgspec.structs import replace

from controller.add_ons.surge.field_owners import FieldOwner
from controller.add_ons.surge.keda import ScaledObject, SetMinReplicaCount
from drain.objects.key import Key
from rules.model.api import ApiType, Time

FIRST_TO_GO: Final = "-2147483648"
"""The lowest deletion cost that a pod can have."""


class ReplacementPhase(StrEnum):
    ADDING = "Adding"
    """The Deployment has an extra replica for this pod."""
    LEAVING = "Leaving"
    """The extra replica is removed, and the ReplicaSet is about to delete the pod."""
    GIVEN_UP = "GivenUp"
    """The replacement failed. It is retried only while a PDB would refuse the eviction. An entry
    without a cause is no failure: it only stores a pod's deletion cost during a recount."""
    SURPLUS = "Surplus"
    """This pod is an unneeded replacement. Unless it is held, the ReplicaSet will delete it."""


class FailureReason(StrEnum):
    """Why a pod was not replaced, as a metric label."""

    UNSUPPORTED = "Unsupported"
    """The pod has no Deployment, or the Deployment is paused or allows no extra pod. Or surge may
    not remove the pod."""
    ROLLOUT = "Rollout"
    """The Deployment is stuck in a rollout."""
    AUTOSCALER = "Autoscaler"
    """The HorizontalPodAutoscaler is at ``maxReplicas`` or has an owner that surge cannot change,
    or a client reverts the replica count."""
    NOT_CREATED = "NotCreated"
    """The API server rejects new pods, usually because of a quota, or rejects the scaling."""
    UNSCHEDULABLE = "Unschedulable"
    """The replacement fits no node, or its node would violate a topology spread constraint."""
    NOT_READY = "NotReady"


class ReplacementProblem(ApiType):
    """Why a replacement cannot start or is not ready."""

    reason: FailureReason
    message: str


class Replacement(ApiType):
    """The stored state of a pod that is being replaced, or of an unneeded replacement pod."""

    pod: str
    """The pod's UID."""
    name: str
    since: Time
    """When the replacement started, plus the time held. In GivenUp and Surplus: when that began."""
    phase: ReplacementPhase = ReplacementPhase.ADDING
    cost: str | None = None
    """The pod's original deletion cost, if it had one."""
    trouble: ReplacementProblem | None = None
    """The cause of the GivenUp phase, or in Adding of a handover that keeps the new pod."""
    held_since: Time | None = None
    """Since when a policy, a handover or, in Surplus, a PDB keeps surge from removing the pod."""
    needs_eviction: bool = False
    """Whether its replacement was ready, but surge could not remove it. ``trouble`` says why."""


class ReplicaOverride(ApiType):
    """A replica count that Usher changes temporarily.

    Each change is stored before it is made. A live value other than ``previous`` or ``wanted`` was
    therefore set by another client, and becomes the value to restore.
    """

    users: int
    """The value to restore."""
    previous: int
    """The value before Usher's last change, or ``wanted`` once a scale-down has finished."""
    wanted: int
    """The target of Usher's last change, which may not be applied yet."""

    @classmethod
    def from_replicas(cls, found: int) -> ReplicaOverride:
        """Start tracking a replica count that Usher has not changed."""
        return cls(users=found, previous=found, wanted=found)

    def adopt_live_replicas(self, found: int) -> ReplicaOverride:
        """Make the live replica count ``found`` the one to restore, if another client set it."""
        return self if found in (self.previous, self.wanted) else self.from_replicas(found)

    def with_pending_scale(self, found: int, wanted: int) -> ReplicaOverride:
        """Record that Usher is about to change the replica count from ``found`` to ``wanted``."""
        if wanted == self.wanted:
            return self
        return replace(self, previous=found, wanted=wanted)


class OriginalPods(ApiType):
    """Identifies the pods that existed before a surge, without listing them all."""

    created: Time
    """The latest creation timestamp among them."""
    pods: tuple[str, ...]
    """The UIDs of those created in that second."""

    @classmethod
    def from_pods(cls, pods: Sequence[Replica]) -> OriginalPods | None:
        if not pods:
            return None
        latest = max(pod.created for pod in pods)
        return cls(latest, tuple(pod.uid for pod in pods if pod.created == latest))


class Surge(ApiType):
    """The stored state of one Deployment while its pods are replaced."""

    replicas: ReplicaOverride
    replacements: tuple[Replacement, ...] = ()
    minimum: ReplicaOverride | None = None
    """``minReplicas`` of the autoscaler, if there is one."""
    baseline: OriginalPods | None = None
    """Absent from surges that earlier releases stored."""
    scaled_object: str = ""
    """The name of the KEDA ScaledObject that owns the autoscaler, if there is one."""
    min_replica_count: ReplicaOverride | None = None
    """``minReplicaCount`` of that ScaledObject; -1 stands for an unset field."""
    min_replica_count_owners: tuple[FieldOwner, ...] = ()
    """The field managers that get ``minReplicaCount`` back when the surge ends."""
    min_replicas_owners: tuple[FieldOwner, ...] = ()
    """The same for the autoscaler's ``minReplicas``."""
    replica_set: str = ""
    """The name of the ReplicaSet that had all pods when the surge began. If it loses them during
    a rollout, Usher cannot find it otherwise, because it may not list ReplicaSets."""

    def is_new_pod(self, pod: Replica) -> bool:
        """Whether the pod may have been created during this surge."""
        baseline = self.baseline
        return not baseline or (pod.created >= baseline.created and pod.uid not in baseline.pods)

    def replacements_in_phases(self, *phases: ReplacementPhase) -> list[Replacement]:
        return [each for each in self.replacements if each.phase in phases]

    def pod_uids(self, *phases: ReplacementPhase) -> set[str]:
        return {each.pod for each in self.replacements_in_phases(*phases)}

    @property
    def marked_pods(self) -> set[str]:
        """The UIDs of the pods that surge is going to remove. It sets their deletion cost."""
        return {e.pod for e in self.replacements if e.phase is not ReplacementPhase.GIVEN_UP}

    @property
    def departing_pods(self) -> set[str]:
        """The UIDs of the pods that the current scale-down deletes."""
        found = self.replacements_in_phases(ReplacementPhase.LEAVING, ReplacementPhase.SURPLUS)
        return {each.pod for each in found if not each.held_since}

    @property
    def pods_left_to_eviction(self) -> set[str]:
        """The UIDs of the pods that have a replacement, and that only an eviction can remove."""
        found = self.replacements_in_phases(ReplacementPhase.ADDING, ReplacementPhase.LEAVING)
        return {each.pod for each in found if each.needs_eviction}

    def pods_to_keep(self, deployment: Deployment) -> list[Replica]:
        """Return the pods that remain when the surge has succeeded."""
        marked = self.marked_pods
        return [pod for pod in deployment.pods if pod.uid not in marked]

    def has_available_replacements(self, deployment: Deployment) -> bool:
        """Whether the Deployment can do without the pods that surge is going to remove.

        A ReplicaSet deletes its unready pods first, so all other pods must be available. But a
        rollout's pods are in another ReplicaSet, and may never start.
        """
        staying = self.pods_to_keep(deployment)
        available = sum(pod.is_available for pod in staying)
        is_complete = deployment.is_rolling_out or available == len(staying)
        return is_complete and available >= self.replicas.users


class Autoscaler(NamedTuple):
    minimum: int
    maximum: int
    minimum_owners: tuple[FieldOwner, ...] = ()
    """The field managers of ``minReplicas``, apart from Usher."""


class Replica(NamedTuple):
    """A pod of the Deployment that is neither terminating nor finished."""

    uid: str
    name: str
    created: datetime
    is_available: bool
    """Whether the pod has been ready for ``minReadySeconds``, and surge can rely on it to stay."""
    cost: str | None = None
    trouble: ReplacementProblem | None = None
    """Why the pod is not ready, or None if it is."""
    is_held: bool = False
    """Whether it is a replacement that a policy holds, so that a scale-down must spare it."""
    is_evictable: bool = False
    """Whether its eviction is expected, so that it keeps its replacement after its turn."""
    refusal: ReplacementProblem | None = None
    """Why surge cannot remove the pod itself."""

    @property
    def is_ready(self) -> bool:
        return self.trouble is None

    @property
    def scheduling_error(self) -> str:
        """The scheduler's message if the pod is unschedulable, or ""."""
        problem = self.trouble
        return problem.message if problem and problem.reason is FailureReason.UNSCHEDULABLE else ""


class TopologySpread(NamedTuple):
    """A ``DoNotSchedule`` topology spread constraint and the placement of the pods it counts."""

    key: str
    max_skew: int
    domains: Mapping[str, str]
    """By pod UID, the value of the label ``key`` on the pod's node."""
    has_unscheduled_pods: bool = False
    """Whether some of the Deployment's pods have no node yet."""


class PdbMargin(NamedTuple):
    name: str
    healthy: set[str]
    """The UIDs of its ready pods that are not about to go."""
    desired: int


class ReplicaSet(NamedTuple):
    revision: int
    size: int
    pods: frozenset[str]
    """The UIDs of its pods."""
    is_original: bool = False
    """Whether it had all pods when the surge began."""

    def count_own(self, pods: Iterable[Replica]) -> int:
        """Count those of ``pods`` that are its own."""
        return sum(pod.uid in self.pods for pod in pods)


class Deployment(NamedTuple):
    """A Deployment's replica count, pods, rollout state and HPA limits, for planning a surge."""

    replicas: int
    max_surge: int | str
    """The strategy's ``maxSurge``: a number of pods or a percentage."""
    pods: Sequence[Replica]
    rollout: str = ""
    """The progress of the current rollout as a message, or "" without one."""
    obstacle: ReplacementProblem | None = None
    """Why no replacement can start."""
    trouble: ReplacementProblem | None = None
    """Why the ReplicaSet cannot create pods."""
    autoscaler: Autoscaler | None = None
    scaled_object: ScaledObject | None = None
    spreads: Sequence[TopologySpread] = ()
    margins: Sequence[PdbMargin] = ()
    """The PDBs that a scale-down must respect."""
    key: Key = Key("", "")
    max_unavailable: int | str = "25%"
    only_replica_set: str = ""
    """The name of the ReplicaSet that has all of its pods, if there is one."""
    replica_sets: Sequence[ReplicaSet] = ()
    """The active ones of a rollout, the oldest first. Read only while surge has added replicas."""
    may_have_unknown_replica_sets: bool = False
    """Whether an active one may be missing from ``replica_sets``, because it has no pod."""
    is_unobserved: bool = False
    """Whether the Deployment's status is older than its spec, so that ``rollout`` is a guess."""
    exclusive_volume: str = ""
    """Why a second pod must not mount one of its pods' volumes."""
    failed_pods: Sequence[Replica] = ()
    interference: ReplacementProblem | None = None
    """Why added replicas do not last: a client reverts them, or the API server rejects them."""
    may_raise_minimum: bool = True
    """Whether raising the autoscaler's ``minReplicas`` has any effect."""
    last_failure: ReplacementProblem | None = None
    """A recent :attr:`SurgePlan.failure` with the same pod template."""
    opts_out: bool = False
    """Whether ``obstacle`` is an opt-out, which also ends the replacements that have started."""

    @property
    def is_rolling_out(self) -> bool:
        return bool(self.rollout) and not self.is_unobserved

    @property
    def held_pods(self) -> set[str]:
        return {pod.uid for pod in self.pods if pod.is_held}

    @property
    def evictable_pods(self) -> set[str]:
        return {pod.uid for pod in self.pods if pod.is_evictable}

    @property
    def refusals(self) -> dict[str, ReplacementProblem]:
        """By UID, why surge cannot remove a pod itself."""
        return {pod.uid: pod.refusal for pod in self.pods if pod.refusal}


class PodToReplace(NamedTuple):
    """A pod whose active responder is surge."""

    pod: str
    """The pod's UID."""
    since: datetime
    hold: str = ""
    """Why a wait policy holds the pod, if one does."""
    refusing_pdb: str = ""
    """The name of the PDB that would refuse the pod's eviction without the surge, if any."""
    refused_since: datetime | None = None
    is_out_of_service: bool = False
    """Whether the pod is unready after another responder's turn."""
    may_recover: bool = False
    """Whether the pod runs, and has turned unready only during the drain."""
    has_policy_limit: bool = False
    """Whether a policy's ``atMost`` is running for the replacement, instead of the timeout."""

    @property
    def keeps_turn(self) -> bool:
        """Whether a handover would gain nothing. After one, a withdrawal can end an outage."""
        return bool(self.refusing_pdb) and not self.is_out_of_service


class SurgeInputs(NamedTuple):
    """Everything that decides the next write for one Deployment."""

    surge: Surge | None
    """The Deployment's stored state."""
    deployment: Deployment
    turns: Sequence[PodToReplace]
    """The requested pods, oldest first."""
    now: datetime
    timeout: timedelta
    """How long a replacement may take to become available."""


class SaveSurgeState(NamedTuple):
    """A planned write that stores a Deployment's surge state, or deletes it if None."""

    surge: Surge | None


class SetReplicas(NamedTuple):
    replicas: int


class SetMinReplicas(NamedTuple):
    """Change the autoscaler's ``minReplicas``."""

    replicas: int


class SetDeletionCost(NamedTuple):
    """Set a pod's deletion cost. None removes the annotation."""

    pod: str
    name: str
    cost: str | None


Write: TypeAlias = (
    SaveSurgeState | SetReplicas | SetMinReplicas | SetMinReplicaCount | SetDeletionCost
)


class SurgePlan(NamedTuple):
    """The next write of a Deployment's surge, and the status to report for each pod to evict."""

    write: Write | None
    """None: nothing to do until something changes, or time passes."""
    progress: Mapping[str, str] = {}
    """Progress messages by pod UID."""
    given_up: Mapping[str, ReplacementProblem] = {}
    """The pods to hand over to the next responder, by UID, with the cause."""
    failure: ReplacementProblem | None = None
    """A failure to remember for the Deployment, so that its other pods do not repeat it."""
    kept_replicas: int = 0
    """The added replicas that stay only because a rollout would lose a working pod."""


def replicas_without_surge(surge: Surge | None, live: int) -> int:
    """Return the count that the Deployment's owner wants, given its ``live`` replica count."""
    return surge.replicas.adopt_live_replicas(live).users if surge else live
