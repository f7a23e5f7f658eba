"""The options of an eviction, and how an EvictionRequest stores them."""

from collections.abc import Iterable
from contextlib import suppress

import msgspec

from rules.model.api import ApiType, EvictionRequest, Int64
from rules.model.decode import DecodeError, read
from rules.model.lifecycle.request_metadata import (
    DELETE_OPTIONS_ANNOTATION,
    SKIP_REPLACEMENT_CHECK,
    allows_default_evictor,
)


class Preconditions(ApiType):
    """``metav1.Preconditions``."""

    uid: str = ""
    resource_version: str = ""


class DeleteOptions(ApiType):
    """``metav1.DeleteOptions``."""

    dry_run: tuple[str, ...] = ()
    grace_period_seconds: Int64 | None = None
    orphan_dependents: bool | None = None
    preconditions: Preconditions = Preconditions()
    propagation_policy: str = ""


def encode_options(options: DeleteOptions) -> str:
    """Encode ``options`` as JSON, for the annotation usher.dev/delete-options."""
    return msgspec.json.encode(options).decode()


def requested_options(requests: Iterable[EvictionRequest]) -> DeleteOptions:
    """Return the ``deleteOptions`` to evict a pod with: the first valid ones in ``requests``."""
    for request in filter(allows_default_evictor, requests):
        if text := request.metadata.annotations.get(DELETE_OPTIONS_ANNOTATION):
            with suppress(DecodeError):
                return msgspec.structs.replace(read(DeleteOptions, text.encode()), dry_run=())
    return DeleteOptions()


def requested_annotations(requests: Iterable[EvictionRequest]) -> dict[str, str]:
    """Return the annotations for the ``pods/eviction`` call that serves ``requests``."""
    for request in filter(allows_default_evictor, requests):
        if request.metadata.annotations.get(SKIP_REPLACEMENT_CHECK) == "true":
            return {SKIP_REPLACEMENT_CHECK: "true"}
    return {}
