"""Decide which of several Leases belongs to the controller that runs.

Nothing deletes a Lease when Usher is uninstalled, so its existence proves nothing.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from cli.connection.leadership import Leadership, read_leader_status
from cli.terminal.exits import InputError
from cluster.client import Document
from cluster.failures import ClusterFailure
from cluster.leases.controller_lease import PAUSED, PAUSED_TIME
from drain.objects.key import Key
from rules.text.times import ZERO

_DEFAULT_NAME: Final = "usher-controller"
_WEBHOOK: Final = "validate.usher.dev"
"""Every installation of the chart has this webhook, in a configuration named after the release."""


def is_controller_lease(metadata: Document) -> bool:
    """Whether a Lease has the default name, or an annotation that Usher's controller writes."""
    written = (metadata.get("annotations") or {}).keys() - {PAUSED, PAUSED_TIME}
    return metadata["name"] == _DEFAULT_NAME or any(key.startswith("usher.dev/") for key in written)


def registered_lease(configuration: Document) -> Key | None:
    """Return the Lease that a ValidatingWebhookConfiguration implies, if it is Usher's.

    The namespace is empty if it is unknown. The name is wrong if Kustomize has added a prefix.
    """
    metadata = configuration["metadata"]
    for webhook in configuration.get("webhooks") or ():
        if webhook["name"] != _WEBHOOK:
            continue
        if service := webhook["clientConfig"].get("service"):
            return Key(service["namespace"], f"{service['name']}-controller")
        namespace = (metadata.get("annotations") or {}).get("meta.helm.sh/release-namespace", "")
        return Key(namespace, f"{metadata['name']}-controller")
    return None


def lease_name(key: Key) -> str:
    return "/".join(key)


class _Rank(NamedTuple):
    """The criteria for choosing a Lease, most important first."""

    is_named: bool
    has_leader: bool
    is_in_registered_namespace: bool
    """A tenant can write anything into a Lease, but cannot choose its namespace."""
    has_registered_name: bool
    is_evicting: bool
    """One controller that is not paused is enough to evict pods."""
    leads_at_default: bool
    time: datetime


@dataclass(frozen=True, slots=True)
class FoundLeases:
    """The Leases of Usher's controllers that a command could read."""

    expected: Sequence[Key]
    """The one Lease that the user has named, or else the several default ones."""
    documents: Mapping[Key, Document]
    now: datetime
    registered: Sequence[Key] = ()
    """See :func:`registered_lease`."""
    list_error: str = ""
    """Why the Leases of all namespaces could not be listed."""
    list_failure: ClusterFailure | None = None
    """The failure that ``list_error`` describes."""

    @property
    def named(self) -> Key | None:
        return self.expected[0] if len(self.expected) == 1 else None

    @property
    def states(self) -> list[Leadership]:
        """The state of every Lease, the likeliest to be the installation's first."""
        found = (read_leader_status(key, lease, self.now) for key, lease in self.documents.items())
        return sorted(found, key=self._rank, reverse=True)

    @property
    def leaders(self) -> list[Leadership]:
        return [state for state in self.states if state.leader]

    @property
    def held_leases(self) -> list[Key]:
        """The leaders' Leases in Usher's namespaces. Elsewhere, a tenant could have written one."""
        namespaces = {key.namespace for key in (*self.expected, *self.registered)}
        return sorted(each.lease for each in self.leaders if each.lease.namespace in namespaces)

    def choose(self) -> Leadership:
        """Return the state of the installation's Lease. Raises InputError if it has none."""
        if not self.documents or (self.named and self.named not in self.documents):
            names = " or ".join(map(lease_name, self.expected))
            raise InputError(f"there is no Lease {names}; name the controller's with --lease")
        best = self.states[0]
        if not (best.leader or self.named) and self._is_registered_elsewhere(best.lease):
            raise InputError(
                f"Usher is installed in the namespace {self.registered[0].namespace}, where no "
                f"controller has created a Lease, and no controller holds {lease_name(best.lease)}"
                "; name the controller's with --lease"
            )
        return best

    def doubts(self) -> Iterator[str]:
        """Say why the chosen Lease may not be the whole truth."""
        chosen = self.choose()
        name = lease_name(chosen.lease)
        others = [lease_name(each.lease) for each in self.leaders if each.lease != chosen.lease]
        if others and chosen.leader:
            yield (
                f"which controller is in charge: showing the one that holds the Lease {name}, "
                f"but another holds {' and '.join(others)}"
            )
        elif others:
            yield (
                f"which controller is in charge: none holds the Lease {name}, "
                f"but one holds {' and '.join(others)}"
            )
        yield from self.search_doubts()

    def search_doubts(self) -> Iterator[str]:
        """Say so if no leader was found, but one could have been missed."""
        if self.list_error and not self.leaders:
            yield f"whether a controller runs with another Lease: {self.list_error}"

    def _is_registered_elsewhere(self, key: Key) -> bool:
        namespaces = {each.namespace for each in self.registered}
        return bool(namespaces) and namespaces.isdisjoint(("", key.namespace))

    def _rank(self, state: Leadership) -> _Rank:
        key = state.lease
        return _Rank(
            is_named=key == self.named,
            has_leader=bool(state.leader),
            is_in_registered_namespace=any(key.namespace == e.namespace for e in self.registered),
            has_registered_name=any(key.name == each.name for each in self.registered),
            is_evicting=bool(state.leader) and state.pause is None,
            leads_at_default=bool(state.leader) and key in self.expected,
            # Two leaders take turns in renewing last, so compare when they were elected.
            time=state.since or state.heard or ZERO,
        )
