"""The controller's settings, and the add-ons that they enable."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import timedelta

from cluster.connection.kubeconfig import Kubeconfig
from cluster.event import EventLevel
from cluster.leases.leader_election import ElectionTimings
from controller.add_on_base import AddOn, AddOnContext
from controller.add_ons.cluster_autoscaler.add_on import AutoscalerAddOn
from controller.add_ons.cluster_autoscaler.warning import AutoscalerWarningAddOn
from controller.add_ons.coverage import CoverageAddOn, CoverageSettings
from controller.add_ons.gate_requests.absent import AbsentResponderAddOn
from controller.add_ons.gate_requests.add_on import GateAddOn
from controller.add_ons.gate_requests.planning import IDLE_TIMEOUT
from controller.add_ons.keep_available.add_on import AvailabilityAddOn
from controller.add_ons.node_health.add_on import NodeHealthAddOn
from controller.add_ons.node_health.reconciler import NodeHealthSettings
from controller.add_ons.outcomes.add_on import OutcomeAddOn
from controller.add_ons.policy_status import PolicyReconciler
from controller.add_ons.surge.add_on import SurgeAddOn
from controller.add_ons.surge.reconciler import SurgeSettings
from controller.add_ons.wait_responder.add_on import WaitAddOn
from controller.eviction.planning.extensions import PlanningOptions
from controller.prompts.prompter import Prompts
from drain.objects.key import Key
from rules.rule_parts.installation import WITHOUT_CHART, Installation
from rules.rule_parts.mutation import ApiMode


@dataclass(frozen=True)
class Settings:
    """The settings of the controller's core, with one field for each add-on."""

    kubeconfig: Kubeconfig | None
    """None uses the pod's service account."""
    identity: str
    """This replica's holder identity in the Lease."""
    lease: Key | None
    """None disables leader election."""
    terms: ElectionTimings = field(default_factory=ElectionTimings)
    mode: ApiMode = ApiMode.AUTO
    """Where pods list their responders. Auto reads the spec field, then the annotation."""
    workers: int = 10
    evictor: bool = True
    events: EventLevel = EventLevel.NOTABLE
    stand_down: bool = True
    """Whether to leave Evictions to Kubernetes' own controller if the cluster runs it."""
    extras: PlanningOptions = field(default_factory=PlanningOptions)
    gate_patience: timedelta = IDLE_TIMEOUT
    """How long a gate request outlives its caller's last retry. Zero means forever."""
    node_health: NodeHealthSettings | None = None
    """None disables node health evictions."""
    surges: SurgeSettings | None = None
    """None disables the surge responder and its cleanup."""
    coverage: CoverageSettings | None = None
    """None disables the coverage policy and its cleanup."""
    health_bind: tuple[str, ...] = ("0.0.0.0", "::")  # noqa: S104 - for the kubelet's probes
    health_port: int = 8080
    installation: Installation = WITHOUT_CHART
    """The limits of waits, and the features that the status of policies reports on."""
    annotate_held_nodes: bool = False
    """Whether to pause cluster-autoscaler's scale-down of a node whose pods are held."""
    chart_fullname: str = ""
    """The prefix of the chart's roles and admission policies. If empty, they are not checked."""
    common_labels: Mapping[str, str] = field(default_factory=dict, hash=False)
    """Labels for every object that the controller creates."""

    @property
    def has_surge(self) -> bool:
        """Whether the surge responder runs, and does not only clean up."""
        return bool(self.surges and self.surges.respond)


def create_enabled_add_ons(settings: Settings, core: AddOnContext) -> Iterator[AddOn]:
    installation = replace(settings.installation, surge=settings.has_surge)
    yield PolicyReconciler(
        core.cluster, core.view.pods, core.policies, installation, core.is_standing_down
    )
    yield WaitAddOn(core)
    prompts = Prompts(core, is_permitted=settings.has_surge)
    yield prompts
    yield AvailabilityAddOn(core, prompts, has_surge=settings.has_surge)
    yield GateAddOn(settings.gate_patience, core)
    yield AbsentResponderAddOn(core)
    yield OutcomeAddOn(core)
    yield AutoscalerWarningAddOn(core, can_pause=settings.annotate_held_nodes)
    if settings.annotate_held_nodes:
        yield AutoscalerAddOn(settings.installation, core)
    if settings.coverage:
        yield CoverageAddOn(settings.coverage, core)
    if settings.node_health:
        yield NodeHealthAddOn(settings.node_health, core)
    if settings.surges:
        yield SurgeAddOn(settings.surges, core, prompts)
