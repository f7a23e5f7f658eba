"""Find, pause and resume the controller.

One key in ``keys`` names the controller's Lease. Several keys are only places to look first.
"""

from collections.abc import Sequence

from cli._cluster.leadership import Leadership
from cli._cluster.running_controller.pause import pause_controllers, resume_controllers
from cli._cluster.running_controller.search import search_leases
from cluster.client import Cluster, Document
from cluster.key import Key


async def find_lease(cluster: Cluster, keys: Sequence[Key]) -> tuple[Key, Document]:
    """Fetch the Lease of the controller that runs. Raises InputError or ClusterFailure."""
    found = await search_leases(cluster, keys)
    key = found.choose().lease
    return key, found.documents[key]


async def pause(
    cluster: Cluster, keys: Sequence[Key], reason: str | None
) -> tuple[Leadership, Leadership]:
    """Pause the controller and return its state before and after.

    A ``reason`` of None keeps the stored reason.
    """
    changes = await pause_controllers(cluster, await search_leases(cluster, keys), reason)
    return changes[0]


async def resume(cluster: Cluster, keys: Sequence[Key]) -> tuple[Leadership, Leadership]:
    """Resume the controller and return its state before and after."""
    changes = await resume_controllers(cluster, await search_leases(cluster, keys))
    return changes[0]
