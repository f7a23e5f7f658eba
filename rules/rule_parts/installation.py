"""The settings of an installation that decide what a policy can do.

The webhook, the controller and every command use this type. With the guards' settings, it is part
of :class:`rules.evaluate.EnforcementPolicy`.
"""

from dataclasses import dataclass, field
from datetime import timedelta
from typing import Final

SYSTEM_NAMESPACES: Final = ("kube-system", "kube-node-lease")
"""The chart excludes these, and its own namespace, from the gate and the pod webhooks."""
DEFAULT_WAIT_LIMIT: Final = timedelta(hours=24)
RECLAIM_TAINTS: Final = (
    "aws-node-termination-handler/spot-itn",
    "cloud.google.com/impending-node-termination",
    "node.kubernetes.io/out-of-service",
)
"""The default taints of a node that is about to go, whatever its pods do. Sources: the flag
``--taint-node`` of aws-node-termination-handler and of GKE's k8s-node-termination-handler, and
Kubernetes' non-graceful node shutdown."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Installation:
    """The defaults are the chart's, in the namespace that the manual uses. Surge is unknown."""

    pod_policies: bool = False
    """Whether the webhook that adds policies' responders to new pods is registered."""
    gate: str = "hold"
    """The gate's mode: hold, warn or off."""
    excluded_namespaces: tuple[str, ...] = (*SYSTEM_NAMESPACES, "usher-system")
    """Namespaces whose pods the gate never holds."""
    wait_limit: timedelta = DEFAULT_WAIT_LIMIT
    """Caps every policy's ``atMost``, so that a tenant cannot hold a node indefinitely."""
    probes: bool = False
    """Whether the controller calls the endpoints of ``wait.until.httpGet``."""
    reclaim_taints: tuple[str, ...] = RECLAIM_TAINTS
    """No policy holds the pods of a node with one of these taints."""
    surge: bool | None = None
    """Whether the surge responder runs. None if that is unknown, which causes no warning."""
    has_upstream_controller: bool = False
    """Whether Kubernetes' own controller reconciles Evictions, and so chooses their responders."""
    is_offline: bool = False
    """Whether the webhook runs without a cluster, and so cannot speak for an installation."""
    assumed: frozenset[str] = field(default=frozenset(), compare=False)
    """The options for which a command has only the chart's default."""

    def adds_responders_in(self, namespace: str) -> bool:
        """Whether policies add their responders to the new pods of a namespace."""
        is_excluded = namespace in SYSTEM_NAMESPACES or namespace in self.excluded_namespaces
        return self.pod_policies and not is_excluded


WITHOUT_CHART: Final = Installation(pod_policies=True, excluded_namespaces=())
"""A server without flags. It cannot see its registration, so it takes that to be complete."""
