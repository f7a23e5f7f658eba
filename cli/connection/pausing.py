"""Find the controller's Lease.

One key in ``keys`` names the controller's Lease. Several keys are only places to look first.
"""

from collections.abc import Sequence

from cli.connection.running_controller.search import search_leases
from cluster.client import Cluster, Document
from cluster.key import Key


async def find_lease(cluster: Cluster, keys: Sequence[Key]) -> tuple[Key, Document]:
    """Fetch the Lease of the controller that runs. Raises InputError or ClusterFailure."""
    found = await search_leases(cluster, keys)
    key = found.choose().lease
    return key, found.documents[key]
