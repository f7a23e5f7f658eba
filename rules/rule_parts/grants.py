"""The table of the guard ``allowed-responders``, and the grants that allow more than it does."""

from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta
from enum import Enum, auto
from operator import attrgetter
from typing import Final, NamedTuple

from rules.model.api import EvictionResponder
from rules.model.facts import EVERY_NAME, rbac_resource_names
from rules.text.memoize import memoized

EXPIRY_NOTICE: Final = timedelta(days=14)
"""How long before a grant's end its users are warned. The alert UsherGrantExpires has the same."""
NEVER: Final = datetime.max.replace(tzinfo=UTC)


class PriorityRange(NamedTuple):
    """The priorities that a responder may have, including both ends."""

    lowest: int
    highest: int

    def __str__(self) -> str:
        return f"{self.lowest}-{self.highest}"

    def includes(self, priority: int | None) -> bool:
        """A missing priority is left to the rule that requires one."""
        return priority is None or self.lowest <= priority <= self.highest


type ResponderTable = Mapping[str, PriorityRange]
"""A key is a name, ``DOMAIN/*`` or ``*``."""


@memoized
def _keys_for(name: str) -> tuple[str, ...]:
    return (*rbac_resource_names(name), EVERY_NAME)


def matching_key(table: ResponderTable, name: str) -> str | None:
    """Return the table's most specific key for a responder's name."""
    for key in _keys_for(name):
        if key in table:
            return key
    return None


def table_allows(table: ResponderTable, responder: EvictionResponder) -> bool:
    key = matching_key(table, responder.name)
    return key is not None and table[key].includes(responder.priority)


class GrantState(Enum):
    VALID = auto()
    EXPIRING = auto()
    EXPIRED = auto()


class Grant(NamedTuple):
    name: str
    namespaces: tuple[str, ...]
    responders: ResponderTable
    pod_labels: Mapping[str, str] = {}
    until: datetime = NEVER
    """The last instant at which the grant is valid."""

    def state(self, now: datetime) -> GrantState:
        if now > self.until:
            return GrantState.EXPIRED
        return GrantState.EXPIRING if self.until - now <= EXPIRY_NOTICE else GrantState.VALID


type _GrantsByLabel = dict[tuple[str, str] | None, list[Grant]]
"""Each grant is listed under one of its pod labels, or under None if it has none."""


class Grants:
    """All grants, indexed so that a review reads only those that can apply to it."""

    def __init__(self, grants: Iterable[Grant] = ()) -> None:
        """Of several grants with one name, the last counts."""
        self.by_name: Mapping[str, Grant] = {grant.name: grant for grant in grants}
        self._index: dict[tuple[str, str], _GrantsByLabel] = {}
        for grant in self.by_name.values():
            label = min(grant.pod_labels.items(), default=None)
            for namespace in grant.namespaces:
                for key in grant.responders:
                    by_label = self._index.setdefault((namespace, key), {})
                    by_label.setdefault(label, []).append(grant)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Grants) and self.by_name == other.by_name

    def __hash__(self) -> int:
        return hash(frozenset(self.by_name))

    def allowing(
        self, responder: EvictionResponder, namespace: str, labels: Mapping[str, str]
    ) -> Grant | None:
        """Return the grant that allows a responder for longest. It may have expired."""
        grants = [
            grant
            for by_label in self._entries(responder.name, namespace)
            for label in (None, *labels.items())
            for grant in by_label.get(label, ())
            if grant.pod_labels.items() <= labels.items()
            and table_allows(grant.responders, responder)
        ]
        return max(grants, key=attrgetter("until"), default=None)

    def first_naming(self, name: str, namespace: str) -> Grant | None:
        """Return a grant of the namespace with a key for the name, whatever else it requires."""
        entries = self._entries(name, namespace)
        return next((grants[0] for by_label in entries for grants in by_label.values()), None)

    def ending_namespaces(self, now: datetime) -> set[str]:
        """Return the namespaces of the grants that expire soon, or have expired."""
        ending = (each for each in self.by_name.values() if each.state(now) is not GrantState.VALID)
        return {namespace for grant in ending for namespace in grant.namespaces}

    def _entries(self, name: str, namespace: str) -> list[_GrantsByLabel]:
        return [found for key in _keys_for(name) if (found := self._index.get((namespace, key)))]
