"""The kubeconfig format, and its reader. Unknown fields are ignored, as in kubectl.

Source: ``k8s.io/client-go/tools/clientcmd/api/v1/types.go``.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, NamedTuple

from usher_responder._kubeconfig import KubeconfigError, Settings

type Steps = tuple[str | int, ...]
"""The keys and indexes that lead to a value."""

_NAME: Final = sentinel("_NAME")
"""A string that may have been parsed as a Boolean: PyYAML writes "y" and "n" without quotes."""

# A schema is a scalar's type, a tuple of choices, ``[item]``, ``{str: value}``, or a dictionary of
# fields. ``Any`` is not checked. A ``Path`` is relative to the kubeconfig's directory.
CLUSTER: Final = {
    "server": str,
    "certificate-authority": Path,
    "certificate-authority-data": str,
    "insecure-skip-tls-verify": bool,
    "tls-server-name": str,
    "proxy-url": str,
    "disable-compression": bool,
    "extensions": [{"name": _NAME, "extension": Any}],
}
USER: Final = {
    "token": str,
    "tokenFile": Path,
    "username": str,
    "password": str,
    "client-certificate": Path,
    "client-certificate-data": str,
    "client-key": Path,
    "client-key-data": str,
    "as": str,
    "as-uid": str,
    "as-groups": [str],
    "as-user-extra": {str: [str]},
    "exec": {
        "apiVersion": str,
        "command": str,
        "args": [str],
        "env": [{"name": _NAME, "value": str}],
        "installHint": str,
        "provideClusterInfo": bool,
        "interactiveMode": ("Never", "IfAvailable", "Always"),
    },
    "auth-provider": {"name": _NAME, "config": {str: str}},
}
CONTEXT: Final = {"cluster": _NAME, "user": _NAME, "namespace": _NAME}
FILE: Final = {
    "current-context": _NAME,
    "clusters": [{"name": _NAME, "cluster": Any}],
    "users": [{"name": _NAME, "user": Any}],
    "contexts": [{"name": _NAME, "context": Any}],
}
"""An entry is read separately, so that an error in an unused one need not stop the reader."""
_OPTIONAL: Final = frozenset({"config", "extensions", "installHint", "namespace"})
"""A reader that is not strict skips an invalid value in or below these fields."""


class File(NamedTuple):
    """One parsed kubeconfig."""

    path: Path
    value: Any
    line_of: Callable[[Steps], int] | None = None


class Reader(NamedTuple):
    """Checks and converts the values of one file."""

    file: File
    is_strict: bool

    def read(self, value: Any, schema: Any, steps: Steps = ()) -> Any:
        """Convert ``value``, without the fields that are not set. Raises KubeconfigError."""
        if schema is Any:
            return value
        if isinstance(schema, dict):
            return self._read_mapping(value, schema, steps)
        if isinstance(schema, list):
            if not isinstance(value, list):
                raise self._error(steps, "must be a list")
            return [self.read(item, schema[0], (*steps, at)) for at, item in enumerate(value)]
        if schema is bool:
            if self.is_strict and not isinstance(value, bool):
                raise self._error(steps, "must be true or false, without quotes")
            return str(value).lower() in ("true", "yes", "y", "on", "1")
        return self._read_string(value, schema, steps)

    def _read_mapping(self, value: Any, schema: dict[Any, Any], steps: Steps) -> Settings:
        if not isinstance(value, dict):
            raise self._error(steps, "must be a mapping")
        if self.is_strict and "name" in schema and value.get("name") is None:
            raise self._error((*steps, "name"), "is required")
        fields = {}
        for key, item in value.items():
            field = schema.get(key, schema.get(str))
            if not field or item is None or (key in schema and self._is_unset(item, field)):
                continue
            try:
                fields[str(key)] = self.read(item, field, (*steps, key))
            except KubeconfigError:
                if self.is_strict or _OPTIONAL.isdisjoint((*steps, key)):
                    raise
        return fields

    def _is_unset(self, value: Any, schema: Any) -> bool:
        if not self.is_strict:
            return value in ("", [], {}) or (value is False and schema is not _NAME)
        return value == "" and schema is not bool and not isinstance(schema, dict | list)

    def _read_string(self, value: Any, schema: Any, steps: Steps) -> str:
        is_boolean = isinstance(value, bool)
        if is_boolean and schema is _NAME:
            return "y" if value else "n"
        if value is None or isinstance(value, dict | list) or (is_boolean and self.is_strict):
            raise self._error(steps, "must be a string")
        if self.is_strict and isinstance(schema, tuple) and value not in schema:
            raise self._error(steps, f"must be one of {', '.join(schema)}")
        text = value.decode(errors="replace") if isinstance(value, bytes) else str(value)
        return str(self.file.path.parent.absolute() / text) if schema is Path else text

    def _error(self, steps: Steps, message: str) -> KubeconfigError:
        line = f":{self.file.line_of(steps)}" if self.file.line_of else ""
        field = "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in steps)
        parts = (f"{self.file.path}{line}", field.removeprefix("."), message)
        return KubeconfigError(": ".join(filter(None, parts)))
