"""How the gate recognizes the ``pods/eviction`` calls of ``--then-evict``.

Any client can imitate them. They skip responders only beside a request whose deadline has passed.
"""

from typing import Final

from rules.api import ApiType, ObjectMeta

THEN_EVICT_ANNOTATION: Final = "usher.dev/then-evict"
_COMMAND_AGENT: Final = "usher-drain"
"""The User-Agent of the commands, which sent no annotation before 0.10. Their other calls are dry
runs. The API server names a call's field manager after its User-Agent."""


class _ManagedFields(ApiType):
    manager: str = ""


class CallMetadata(ObjectMeta):
    """The metadata of a ``pods/eviction`` call."""

    managed_fields: tuple[_ManagedFields, ...] = ()

    @property
    def is_for_then_evict(self) -> bool:
        is_from_command = any(each.manager == _COMMAND_AGENT for each in self.managed_fields)
        return is_from_command or THEN_EVICT_ANNOTATION in self.annotations
