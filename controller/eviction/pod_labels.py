"""Reduces the labels of a pod that has very many to those that Usher may need."""

from collections.abc import Mapping
from heapq import nsmallest
from typing import Final

from rules.model.policies import SURGE_LABEL

MAX_LABELS: Final = 64
"""A pod with up to this many labels is cached with all of them. One can have tens of thousands."""
TEMPLATE_LABELS: Final = frozenset(
    {"pod-template-hash", "rollouts-pod-template-hash", "controller-revision-hash"}
)
_OWN_KEYS: Final = TEMPLATE_LABELS | {SURGE_LABEL}
_SPARE_LABELS: Final = 32


class PartialLabels(tuple[tuple[str, str], ...]):  # noqa: SLOT001 - a tuple cannot have slots
    """Some of a pod's labels, sorted by key."""

    selected_keys: frozenset[str]
    """If the pod has a label with one of these keys, it is included."""


def reduce_labels(labels: Mapping[str, str], selected_keys: frozenset[str]) -> PartialLabels:
    """Keep the labels that selectors name, and the shortest, which a new one is likely to name."""
    keys = {key for key in labels if key in selected_keys or key in _OWN_KEYS}
    keys.update(nsmallest(_SPARE_LABELS, labels, key=lambda key: (len(key), key)))
    kept = PartialLabels((key, labels[key]) for key in sorted(keys))
    kept.selected_keys = selected_keys
    return kept
