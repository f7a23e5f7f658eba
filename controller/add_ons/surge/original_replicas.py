"""Finds the replica count that a Deployment would have without its surge. Pure."""

from controller.add_ons.surge.model import Surge


def replicas_without_surge(surge: Surge | None, live: int) -> int:
    """Return the count that the Deployment's owner wants, given its ``live`` replica count."""
    return surge.replicas.adopt_live_replicas(live).users if surge else live
