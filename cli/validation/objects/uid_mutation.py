"""Decide whether an offline command counts on the webhook to fill in a new request's pod UID."""

from collections.abc import Container

from rules.mutate import MUTATIONS
from rules.mutations import fill_target_uid


def fills_uids(
    *, is_stored: bool, has_webhook: bool = True, mutations: Container[str] = MUTATIONS
) -> bool:
    """A stored object is past the mutations. The defaults are those of an installation."""
    return not is_stored and has_webhook and fill_target_uid.MUTATION.name in mutations
