"""Read a scalar that has one of YAML's own tags, as kubectl and Helm do.

Source: ``go.yaml.in/yaml/v2``, resolve.go and decode.go.
"""

import base64
import re
from typing import Final

from cluster.files.scalars import Scalar, parse_yaml_scalar

_PREFIX: Final = "tag:yaml.org,2002:"
MERGE_TAG: Final = f"{_PREFIX}merge"
_TYPES: Final = {
    "!!null": (type(None),),
    "!!bool": (bool,),
    "!!int": (int,),
    "!!float": (int, float),
}
_STANDARD: Final = frozenset(
    {
        *_TYPES,
        *("!", "!!str", "!!binary", "!!timestamp", "!!merge", "!!value"),
        *("!!map", "!!seq", "!!set", "!!omap", "!!pairs"),
    }
)
_is_float = re.compile(r"[-+\d_]*[.eE]").match
_TIME: Final = r"\d\d?:\d\d?:\d\d?(\.\d+)?"
_is_timestamp = re.compile(
    rf"\d{{4}}-\d\d?-\d\d?( {_TIME}|[Tt]{_TIME}(Z|[-+]\d\d:\d\d))?"
).fullmatch


def short_tag(tag: str) -> str:
    return tag.replace(_PREFIX, "!!")


def is_custom_tag(tag: str) -> bool:
    """Whether a tag means something only to another tool, as ``!Ref`` does."""
    return short_tag(tag) not in _STANDARD


def parse_tagged_scalar(tag: str, text: str) -> Scalar:
    """Return a scalar's value. Raises ValueError if it does not fit its tag."""
    name = short_tag(tag)
    mismatch = ValueError(f"must fit its tag {name}")
    if name in _TYPES:
        value = parse_yaml_scalar(text)
        if type(value) not in _TYPES[name] or (name == "!!int" and _is_float(text)):
            raise mismatch
        return value
    if name == "!!binary":
        try:
            return base64.b64decode(text.replace("\n", ""), validate=True).decode(errors="replace")
        except ValueError:
            raise mismatch from None
    if name == "!!timestamp" and not _is_timestamp(text):
        raise mismatch
    return text
