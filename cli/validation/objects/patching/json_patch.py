"""JSON merge patch (RFC 7386) and JSON patch (RFC 6902)."""

import json
from collections.abc import Sequence
from typing import Any, Final

import jsonpatch

from cli.terminal.suggestions import did_you_mean
from cli.validation.objects.patching import PatchError
from rules.text.texts import truncate

_OPERATIONS: Final = ("add", "remove", "replace", "move", "copy", "test")
_MAX_COPIED_BYTES: Final = 3 * 2**20
"""The API server's ``JSONPatchMaxCopyBytes``. Each copy could otherwise double the object."""
_MAX_MESSAGE: Final = 120
"""In characters. The library's errors can quote the whole object."""


def merge(stored: Any, patch: Any) -> Any:
    """Apply a JSON merge patch: null removes a member, and lists are replaced."""
    if not isinstance(patch, dict):
        return patch
    merged = dict(stored) if isinstance(stored, dict) else {}
    for name, value in patch.items():
        if value is None:
            merged.pop(name, None)
        else:
            merged[name] = merge(merged.get(name), value)
    return merged


def apply_json_patch(stored: Any, steps: Sequence[Any]) -> Any:
    """Return a copy of ``stored`` with a JSON patch applied. Raises PatchError."""
    document = _deep_copy(stored)
    copied = 0
    for number, step in enumerate(_deep_copy(steps)):
        operation = str(step.get("op", "")) if isinstance(step, dict) else ""
        if operation not in _OPERATIONS:
            known = ", ".join(_OPERATIONS)
            raise PatchError(
                f"[{number}].op: must be one of {known}{did_you_mean(operation, _OPERATIONS)}"
            )
        where = f"[{number}]: {operation} {step.get('path')}"
        try:
            if operation == "copy" and "from" in step:
                copied += len(json.dumps(jsonpatch.JsonPointer(step["from"]).resolve(document)))
            document = jsonpatch.apply_patch(document, [step], in_place=True)
        except (jsonpatch.JsonPatchException, jsonpatch.JsonPointerException) as error:
            raise PatchError(f"{where}: {truncate(str(error), _MAX_MESSAGE)}") from None
        except LookupError, TypeError, ValueError:
            raise PatchError(f"{where}: the path does not match the object") from None
        if copied > _MAX_COPIED_BYTES:
            raise PatchError(f"{where}: may not copy more than {_MAX_COPIED_BYTES >> 20} MiB")
    return document


def _deep_copy(value: Any) -> Any:
    """Copy deeply. Unlike deepcopy, this also separates values that YAML aliases share."""
    return json.loads(json.dumps(value))
