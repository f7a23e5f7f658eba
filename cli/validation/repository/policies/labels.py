"""Labels that the input shows only in part, and the part of a selector that they decide."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from rules.model.policies import LabelSelector
from rules.text import formats

ANY_VALUE: Final = ".*"
NAMESPACE_NAME: Final = "kubernetes.io/metadata.name"
_STAND_IN: Final = "<unknown>"
"""No valid selector has this value."""


class Labels(NamedTuple):
    """What is known about the labels of a pod or a namespace."""

    values: Mapping[str, str]
    """The labels that are set. Those in ``patterns`` have a stand-in for their value."""
    patterns: Mapping[str, str] = {}
    """A regular expression for each value that is not known."""
    is_complete: bool = True
    """False if any other label may be set too."""
    may_change: Callable[[str], bool] | None = None
    """Whether something may still set, change or remove the label with a key."""

    def with_patterns(self, patterns: Mapping[str, str]) -> Labels:
        values = {**self.values, **dict.fromkeys(patterns, _STAND_IN)}
        return self._replace(values=values, patterns={**self.patterns, **patterns})

    def decide(self, key: str, compared: Iterable[str]) -> bool:
        """Whether it is known if a label is set, and if it has one of the ``compared`` values."""
        if self.may_change is not None and self.may_change(key):
            return False
        if key in self.patterns:
            return not any(re.fullmatch(self.patterns[key], value) for value in compared)
        return self.is_complete or key in self.values


def read_labels(written: Any) -> Labels:
    """Read ``metadata.labels``. What is not a valid label is taken for a placeholder."""
    if not isinstance(written, dict):
        return Labels({}, is_complete=written is None)
    values = {key: value for key, value in written.items() if formats.is_qualified_name(key)}
    unknown = {
        key: ANY_VALUE
        for key, value in values.items()
        if not (isinstance(value, str) and formats.is_label_value(value))
    }
    return Labels(values, is_complete=len(values) == len(written)).with_patterns(unknown)


def namespace_labels(name: str, declared: Sequence[Any]) -> Labels:
    """Return a namespace's labels, from the ``metadata.labels`` of each manifest that declares it.

    Unless those agree, the only known label is the one that the API server sets.
    """
    is_known = bool(declared) and all(each == declared[0] for each in declared)
    labels = read_labels(declared[0]) if is_known else Labels({}, is_complete=False)
    if not formats.is_dns_label(name):
        return labels.with_patterns({NAMESPACE_NAME: ANY_VALUE})
    return labels._replace(values={**labels.values, NAMESPACE_NAME: name})


def requirements(selector: LabelSelector | None) -> list[tuple[str, tuple[str, ...]]]:
    """Return each key that a selector reads, with the values that it compares."""
    if selector is None:
        return []
    return [
        *((key, (value,)) for key, value in selector.match_labels.items()),
        *((each.key, each.values) for each in selector.match_expressions),
    ]


def undecided_keys(selector: LabelSelector | None, labels: Labels) -> list[str]:
    return [key for key, values in requirements(selector) if not labels.decide(key, values)]


def decided_part(selector: LabelSelector | None, labels: Labels) -> LabelSelector | None:
    """Drop the requirements that ``labels`` do not decide."""
    if selector is None:
        return None
    return LabelSelector(
        {key: value for key, value in selector.match_labels.items() if labels.decide(key, [value])},
        tuple(each for each in selector.match_expressions if labels.decide(each.key, each.values)),
    )
