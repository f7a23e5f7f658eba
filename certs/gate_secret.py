"""The gate secret that the agent generates for charts that are rendered without a cluster.

A webhook configuration asks for it with an annotation and leaves its ``path`` out. The request is
thus part of the manifest: once a manifest brings its own path, no running agent overwrites it.
"""

import re
import secrets
from typing import Final

from certs.contents import Files
from cluster.client import Document

GATE_SECRET: Final = "gate-secret"  # noqa: S105 - a file name
"""The key in the TLS Secret, and the file beside the webhook's key pair."""
_ANNOTATION: Final = "usher.dev/inject-gate-secret"
_FORMAT: Final = re.compile(rb"[a-z0-9]{32,128}")


def generate() -> Files:
    return {GATE_SECRET: secrets.token_hex(20).encode()}


def stored(files: Files) -> str:
    """Return the store's gate secret, or "" if it is missing or malformed."""
    content = files.get(GATE_SECRET, b"")
    return content.decode() if _FORMAT.fullmatch(content) else ""


def is_wanted(configuration: Document) -> bool:
    """Whether a webhook configuration asks for the secret, and calls Services, which have paths."""
    annotations = configuration["metadata"].get("annotations") or {}
    return annotations.get(_ANNOTATION) == "true" and all(_services(configuration))


def wanted_path(configuration: Document, secret: str) -> str:
    """Return the path to write into a webhook configuration, or "" to leave its path alone."""
    return f"/gate/{secret}" if secret and is_wanted(configuration) else ""


def has_stale_path(configuration: Document, secret: str) -> bool:
    path = wanted_path(configuration, secret)
    return bool(path) and any(each.get("path") != path for each in _services(configuration))


def _services(configuration: Document) -> list[Document]:
    webhooks = configuration.get("webhooks") or ()
    return [each["clientConfig"].get("service") or {} for each in webhooks]
