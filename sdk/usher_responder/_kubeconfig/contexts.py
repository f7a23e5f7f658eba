"""Merges kubeconfig files, and selects a context. The first file that defines a name wins.

Source: "Organizing Cluster Access Using kubeconfig Files" in the Kubernetes documentation.
"""

import os
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from usher_responder._kubeconfig import KubeconfigError, Settings, schema
from usher_responder._kubeconfig.schema import File, Reader

_SCHEMAS: Final = {"context": schema.CONTEXT, "cluster": schema.CLUSTER, "user": schema.USER}


class Context(NamedTuple):
    """The cluster and the user of one context, with absolute paths."""

    name: str
    cluster: Settings
    user: Settings
    is_strict: bool


class _Entry(NamedTuple):
    """A context, cluster or user of one file."""

    reader: Reader
    value: Any
    kind: str
    position: int

    def read(self) -> Settings:
        steps = (f"{self.kind}s", self.position, self.kind)
        fields: Settings = self.reader.read(self.value, _SCHEMAS[self.kind], steps)
        command = fields.get("exec", {}).get("command", "")
        if os.sep in command:  # A bare name is looked up in PATH.
            program = self.reader.file.path.parent.absolute() / command
            if self.reader.is_strict or program.exists():
                fields["exec"]["command"] = str(program)
        return fields


class MergedKubeconfig:
    """The entries of several files. Each method raises KubeconfigError.

    With ``is_strict``, as for Usher's commands, what kubectl rejects is an error. Without it, as
    for responders, what kubernetes-asyncio tolerates works too: for example an invalid entry that
    is not used, an undefined user, or a plugin's path that starts at the working directory.
    """

    def __init__(self, files: Sequence[File], *, is_strict: bool) -> None:
        self.current_context = ""
        self._is_strict = is_strict
        self._where = ", ".join(str(file.path) for file in files)
        self._entries: dict[str, dict[str, _Entry]] = {kind: {} for kind in _SCHEMAS}
        for file in files:
            self._merge(Reader(file, is_strict))

    def _merge(self, reader: Reader) -> None:
        found = reader.read(reader.file.value, schema.FILE)
        self.current_context = self.current_context or found.get("current-context", "")
        for kind, entries in self._entries.items():
            for position, item in enumerate(found.get(f"{kind}s", ())):
                entry = _Entry(reader, item.get(kind, {}), kind, position)
                entries.setdefault(item.get("name", ""), entry)
                if self._is_strict:
                    entry.read()

    @property
    def context_names(self) -> list[str]:
        return list(self._entries["context"])

    def namespace(self, context: str) -> str:
        """Return the default namespace of ``context``, or "" if it has none."""
        return str(self._read_context(context).get("namespace", ""))

    def select(self, context: str) -> Context:
        """Return the cluster and user of ``context``. A context without a user is anonymous."""
        names = self._read_context(context)
        cluster, user = self._read_entry("cluster", names.get("cluster", "")), {}
        if "user" in names and (self._is_strict or names["user"] in self._entries["user"]):
            user = self._read_entry("user", names["user"])
        return Context(context, cluster, user, self._is_strict)

    def _read_context(self, name: str) -> Settings:
        if name not in self._entries["context"]:
            missing = f"context {name!r}" if name else "current-context"
            raise KubeconfigError(f"{self._where}: there is no {missing}")
        return self._entries["context"][name].read()

    def _read_entry(self, kind: str, name: str) -> Settings:
        if name not in self._entries[kind]:
            raise KubeconfigError(f"the context names a {kind} that does not exist: {name!r}")
        return self._entries[kind][name].read()
