"""Stores the CAs and the serving key pair in a Secret or a directory.

Writes are compare-and-set. If several replicas start at once, one creates the CA and the others
read it, so there is no leader election and no failover delay.
"""

import base64
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple, Protocol

from certs._gate_secret import GATE_SECRET
from certs.contents import CA_CERTIFICATES, CA_KEY, CERTIFICATE, KEY, Files
from cluster._reads import get_or_none
from cluster.client import Cluster, Document
from cluster.failures import Conflict, NotFound
from cluster.key import Key
from cluster.resources import SECRETS

_FILES: Final = (CA_CERTIFICATES, CA_KEY, CERTIFICATE, KEY)
_TLS_TYPE: Final = "kubernetes.io/tls"
_DATA_LINK: Final = "..data"
"""The symlink that switches all files atomically, as in a kubelet's Secret volume."""
_LOCK_FILE: Final = "..lock"


class VersionedFiles(NamedTuple):
    """A store's certificate files, with a version for detecting concurrent writes."""

    files: Files
    version: Any
    """Opaque to callers. None if the store does not exist yet."""


class CertificateStore(Protocol):
    """Compare-and-set storage for certificate files. Raises ClusterFailure or OSError."""

    async def read(self) -> VersionedFiles:
        """Read the certificate and key files, with their current version."""

    async def write(self, read: VersionedFiles, files: Files) -> None:
        """Replace the files. Raises Conflict if they changed after ``read``."""


class SecretStore:
    """Stores certificates in a Secret. Needs ``get`` and ``update`` on it, and ``create``."""

    def __init__(self, cluster: Cluster, key: Key) -> None:
        self._cluster = cluster
        self._key = key

    def __str__(self) -> str:
        return f"secret {self._key.namespace}/{self._key.name}"

    async def read(self) -> VersionedFiles:
        """Read the Secret. Values that are not base64 count as empty."""
        if (secret := await get_or_none(self._cluster, SECRETS, self._key)) is None:
            return VersionedFiles({}, None)
        data = secret.get("data") or {}
        names = (*_FILES, GATE_SECRET) if GATE_SECRET in data else _FILES
        return VersionedFiles({name: _decode_base64(data.get(name)) for name in names}, secret)

    async def write(self, read: VersionedFiles, files: Files) -> None:
        """Create or update the Secret, preserving its other keys and fields."""
        data = {name: base64.b64encode(content).decode() for name, content in files.items()}
        if read.version is None:
            await self._cluster.create(SECRETS, self._key.namespace, self._new_secret(data))
            return
        secret: Document = read.version
        changed = {**secret, "data": {**(secret.get("data") or {}), **data}}
        try:
            await self._cluster.replace(SECRETS, self._key, changed)
        except NotFound as failure:
            raise Conflict(str(failure)) from None  # deleted since the read

    def _new_secret(self, data: Mapping[str, str]) -> Document:
        return {
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"namespace": self._key.namespace, "name": self._key.name},
            "type": _TLS_TYPE,
            "data": dict(data),
        }


class DirectoryStore:
    """Stores certificates in a directory, outside a cluster or for the webhook to read."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def __str__(self) -> str:
        return f"directory {self._path}"

    async def read(self) -> VersionedFiles:
        """Read the directory. Missing files count as empty."""
        files = {name: self._read_file(name) for name in _FILES}
        return VersionedFiles(files, dict(files) if any(files.values()) else None)

    async def write(self, read: VersionedFiles, files: Files) -> None:
        """Replace the files atomically. Raises Conflict if they changed after ``read``."""
        with self._locked():
            if (await self.read()).version != read.version:
                raise Conflict(f"{self._path}: was changed by another process")
            self._swap_files(files)

    def holds(self, files: Files) -> bool:
        """Return whether the directory already contains ``files``."""
        return all(self._read_file(name) == content for name, content in files.items())

    def put(self, files: Files) -> None:
        """Replace the certificate files without checking for concurrent changes."""
        with self._locked():
            self._swap_files(files)

    def _read_file(self, name: str) -> bytes:
        try:
            return (self._path / name).read_bytes()
        except FileNotFoundError:
            return b""

    @contextmanager
    def _locked(self) -> Iterator[None]:
        """Create the directory and lock it exclusively. The lock ends if the process dies."""
        import fcntl  # noqa: PLC0415 - unavailable on Windows, where reading must still work

        self._path.mkdir(parents=True, exist_ok=True)
        with (self._path / _LOCK_FILE).open("ab") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield

    def _swap_files(self, files: Files) -> None:
        """Write the files to a new subdirectory, and switch one symlink to it.

        As with a Secret volume, a reader gets a mismatched certificate and key only if the switch
        falls between its two reads.
        """
        generation = Path(tempfile.mkdtemp(prefix="..generation-", dir=self._path))
        for name, content in files.items():
            file = generation / name
            file.touch(mode=0o600 if name in (CA_KEY, KEY, GATE_SECRET) else 0o644)
            file.write_bytes(content)
        data = self._path / _DATA_LINK
        last = self._path / data.readlink() if data.is_symlink() else None
        self._replace_symlink(_DATA_LINK, generation.name)
        for name in files:
            target = f"{_DATA_LINK}/{name}"
            path = self._path / name
            if not (path.is_symlink() and str(path.readlink()) == target):
                self._replace_symlink(name, target)
        for old in self._path.glob("..generation-*"):
            if old not in (generation, last):  # the last one may be being read
                shutil.rmtree(old, ignore_errors=True)

    def _replace_symlink(self, name: str, target: str) -> None:
        """Atomically create or replace ``name`` as a symlink to ``target``."""
        temporary = self._path / f"..new-{name}"
        temporary.unlink(missing_ok=True)
        temporary.symlink_to(target)
        temporary.replace(self._path / name)


def _decode_base64(value: Any) -> bytes:
    try:
        return base64.b64decode(value or "")
    except (TypeError, ValueError):
        return b""
