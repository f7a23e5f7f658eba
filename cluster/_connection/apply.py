"""Encode the body of a server-side apply.

The API server parses that body as YAML, which has no surrogate pairs, and forbids or folds some
characters that JSON leaves unescaped. The SDK, which installs alone, has the same encoding.
"""

import json
import re
from collections.abc import Mapping
from typing import Any, Final

import msgspec

APPLY: Final = "application/apply-patch+yaml"
_UNSAFE_IN_YAML: Final = re.compile(r"[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]")


def encode_apply(document: Mapping[str, Any]) -> bytes:
    """Return JSON that means the same as YAML. A lone surrogate becomes a question mark."""
    text = json.dumps(msgspec.to_builtins(document), ensure_ascii=False, separators=(",", ":"))
    escaped = _UNSAFE_IN_YAML.sub(lambda found: f"\\u{ord(found[0]):04x}", text)
    return escaped.encode(errors="replace")
