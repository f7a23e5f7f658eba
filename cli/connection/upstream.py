"""What the commands say about the upstream controller, whose state Usher's leader publishes."""

from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from cli.connection.leadership import Leadership
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.installation.registration.probe import Probe, read_gate_answer
from cluster.installation.upstream import UpstreamState
from cluster.resources import EVICTIONS

QUESTION: Final = "whether Kubernetes' own eviction controller runs"
_FIRST_VERSION: Final = (1, 38)
_CAUSES: Final = {
    None: "Usher's controller has not reported it",
    UpstreamState.UNKNOWN: "Usher's controller is still testing it, or its log says why it cannot",
    UpstreamState.UNCHECKED: "Usher does not test it with controller.standDown=false",
}


async def why_upstream_is_unknown(
    cluster: Cluster, leadership: Leadership | None, namespace: str = ""
) -> str:
    """Say why the state is unknown. Return "" if it is known, or the controller cannot run here.

    Raises ClusterFailure.
    """
    if leadership is None:
        cause = "the Lease of Usher's controller cannot be read"
    else:
        cause = _CAUSES.get(leadership.settings.upstream, "")
    if not cause or await cluster.server_version() < _FIRST_VERSION:
        return ""
    with suppress(Forbidden):
        if not await cluster.is_built_in(EVICTIONS, namespace or "default"):
            return ""
    return cause


async def find_ungated_namespaces(cluster: Cluster, namespaces: Iterable[str]) -> frozenset[str]:
    """Return the namespaces in which the gate holds no evictor. Raises ClusterFailure."""
    ungated = set()
    for namespace in namespaces:
        answer = read_gate_answer(await cluster.eviction_warnings(namespace))
        if answer.probe is not Probe.ANSWERED or answer.mode != "hold":
            ungated.add(namespace)
    return frozenset(ungated)
