"""The namespace and name of a Kubernetes object."""

from typing import NamedTuple


class Key(NamedTuple):
    namespace: str
    name: str

    @classmethod
    def parse(cls, text: str) -> Key:
        """Parse ``<namespace>/<name>``. Raises ValueError."""
        namespace, slash, name = text.partition("/")
        if not (namespace and slash and name) or "/" in name:
            raise ValueError("must be <namespace>/<name>")
        return cls(namespace, name)
