"""Reads a kubeconfig and the files that it names, up to a limit.

kubernetes-asyncio would read endless input until the process has no memory left.
"""

import json
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

lazy import yaml

from usher_responder._kubeconfig import KubeconfigError

_MAX_BYTES: Final = 32 * 2**20
_MAX_DEPTH: Final = 100


def read_file(path: Path) -> bytes:
    """Read a file or pipe. Raises KubeconfigError."""
    try:
        with path.open("rb") as file:
            content = file.read(_MAX_BYTES + 1)
    except OSError as error:
        raise KubeconfigError(f"{path}: {error.strerror}") from None
    if len(content) > _MAX_BYTES:
        raise KubeconfigError(
            f"{path}: may not be larger than {_MAX_BYTES >> 20} MiB; check the path"
        )
    return content


def read_if_exists(path: Path) -> bytes | None:
    return read_file(path) if path.exists() else None


def decode_text(path: Path, content: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32, without byte order marks. Raises KubeconfigError."""
    try:
        return content.decode(json.detect_encoding(content)).replace("\ufeff", "")
    except UnicodeDecodeError as error:
        raise KubeconfigError(f"{path}: must be text in {error.encoding.upper()}") from None


def parse(path: Path, content: bytes) -> Any:
    """Parse JSON or YAML. Raises KubeconfigError, which quotes nothing of the file."""
    text = decode_text(path, content)
    with suppress(ValueError, RecursionError):
        return json.loads(text)
    try:
        _check_depth(path, text)
        documents = [each for each in yaml.safe_load_all(text) if each]
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        where = f"{path}:{mark.line + 1}" if mark else path
        raise KubeconfigError(f"{where}: must be valid YAML") from None
    if len(documents) > 1:
        raise KubeconfigError(f"{path}: must contain only one document")
    return documents[0] if documents else {}


def _check_depth(path: Path, text: str) -> None:
    depth = 0
    for event in yaml.parse(text, yaml.SafeLoader):
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1
        if depth > _MAX_DEPTH:
            raise KubeconfigError(
                f"{path}: may not be nested deeper than {_MAX_DEPTH} levels; check the path"
            )
