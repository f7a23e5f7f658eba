"""The settings of an installation that decide whether a policy can take effect."""

from dataclasses import dataclass
from datetime import timedelta
from typing import Final

SYSTEM_NAMESPACES: Final = ("kube-system", "kube-node-lease")
"""The chart excludes these, and its own namespace, from the gate and the pod webhooks."""


@dataclass(frozen=True, slots=True)
class Installation:
    """The defaults assume that every feature is on, so an unknown setting causes no warning."""

    pod_policies: bool = True
    """Whether the webhook that adds policies' responders to new pods is registered."""
    gate: str = "hold"
    """The gate's mode: hold, warn or off."""
    excluded_namespaces: tuple[str, ...] = ()
    """Namespaces whose pods the gate never holds."""
    wait_limit: timedelta | None = None
    """The administrator's cap on ``wait.atMost``; None if it is unknown."""
    probes: bool = True
    """Whether the controller calls the endpoints of ``wait.until.httpGet``."""
    surge: bool = True
    """Whether the surge responder runs."""
    has_upstream_controller: bool = False
    """Whether Kubernetes' own controller reconciles Evictions, and so chooses their responders."""
    is_offline: bool = False
    """Whether the webhook runs without a cluster, and so cannot speak for an installation."""

    def adds_responders_in(self, namespace: str) -> bool:
        """Whether policies add their responders to the new pods of a namespace."""
        is_excluded = namespace in SYSTEM_NAMESPACES or namespace in self.excluded_namespaces
        return self.pod_policies and not is_excluded
