"""Encodes the body of a server-side apply. Pure.

The API server parses that body as YAML, which has no surrogate pairs, and forbids or folds some
characters that JSON leaves unescaped.
"""

import json
import re
from typing import Final

from usher_responder.protocol import Document

CONTENT_TYPE: Final = "application/apply-patch+yaml; charset=utf-8"
"""Without the parameter, kubernetes-asyncio would encode the body again."""
_UNSAFE_IN_YAML: Final = re.compile(r"[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]")


def encode_apply(document: Document) -> bytes:
    """Return JSON that means the same as YAML. A lone surrogate becomes a question mark."""
    text = json.dumps(document, ensure_ascii=False, separators=(",", ":"))
    escaped = _UNSAFE_IN_YAML.sub(lambda found: f"\\u{ord(found[0]):04x}", text)
    return escaped.encode(errors="replace")
