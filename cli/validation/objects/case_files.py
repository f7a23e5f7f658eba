"""Recognize the case files of ``usher test``, whose objects may be invalid on purpose."""

from typing import Any, Final

from cli.manifests.objects import Manifest, nested_value, read_manifests
from cli.manifests.sources import Source
from cli.validation.objects.mentions import concerns_usher, is_readable

_FIELDS_WITH_SAMPLES: Final = ("cases", "policies", "namespaceLabels")
_MAX_PARSED_BYTES: Final = 1024 * 1024


def is_case_list(value: Any) -> bool:
    """Whether a value is a list with at least one test case."""
    return isinstance(value, list) and any(
        isinstance(each, dict) and each.keys() >= {"name", "object"} for each in value
    )


def is_case_table(document: Manifest) -> bool:
    """Whether a document has test cases, and nothing else that concerns Usher.

    Chart values and custom resources can have a field ``cases`` too.
    """
    if document.name.kind or not is_case_list(nested_value(document.value, "cases")):
        return False
    rest = {key: each for key, each in document.value.items() if key not in _FIELDS_WITH_SAMPLES}
    return not concerns_usher(str(rest))


def is_case_file(source: Source) -> bool:
    """Check a file that is otherwise only searched, such as one in a hidden directory."""
    try:
        parts = list(read_manifests(source.name, source.read(_MAX_PARSED_BYTES)))
    except OSError:
        return False
    return bool(parts) and all(is_readable(each) and is_case_table(each) for each in parts)
