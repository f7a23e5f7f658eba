"""Reads a kubeconfig and the files that it names, up to a limit.

kubernetes-asyncio would read endless input until the process has no memory left.
"""

from pathlib import Path
from typing import Any, Final

import yaml
from kubernetes_asyncio.config import ConfigException

_MAX_BYTES: Final = 32 * 2**20
_MAX_DEPTH: Final = 100


def read_file(path: str) -> bytes:
    """Read a file or pipe. Raises ConfigException."""
    try:
        with Path(path).open("rb") as file:
            content = file.read(_MAX_BYTES + 1)
    except OSError as error:
        raise ConfigException(f"{path}: {error.strerror}") from None
    if len(content) > _MAX_BYTES:
        raise ConfigException(
            f"{path}: may not be larger than {_MAX_BYTES >> 20} MiB; check the path"
        )
    return content


def read_kubeconfig(path: str) -> dict[str, Any]:
    """Parse one kubeconfig. Raises ConfigException, which quotes nothing of the file."""
    content = read_file(path)
    try:
        _check_depth(path, content)
        config = yaml.safe_load(content) or {}
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        where = f"{path}:{mark.line + 1}" if mark else path
        raise ConfigException(f"{where}: must be valid YAML") from None
    if not isinstance(config, dict):
        raise ConfigException(f"{path}: must be a kubeconfig")
    return config


def _check_depth(path: str, content: bytes) -> None:
    depth = 0
    for event in yaml.parse(content, yaml.SafeLoader):
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1
        if depth > _MAX_DEPTH:
            raise ConfigException(
                f"{path}: may not be nested deeper than {_MAX_DEPTH} levels; check the path"
            )
