"""The name of an object in a manifest."""

from typing import NamedTuple


class ObjectName(NamedTuple):
    """An object's apiVersion, kind, namespace and name. Missing parts are empty."""

    api_version: str = ""
    kind: str = ""
    namespace: str = ""
    name: str = ""

    def __str__(self) -> str:
        path = "/".join(part for part in (self.namespace, self.name) if part)
        return f"{self.kind} {path}".strip()
