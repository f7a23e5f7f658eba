"""Match tolerations with taints.

Source: ``ToleratesTaint`` in core/v1/toleration.go of Kubernetes 1.37.2.
"""

from collections.abc import Iterable
from typing import Protocol

from rules.model.api import ApiType, ServedTime


class Taint(ApiType):
    key: str = ""
    value: str = ""
    effect: str = ""
    time_added: ServedTime | None = None


class KeyedToleration(Protocol):
    """The fields of a toleration that select a taint's key and value."""

    @property
    def key(self) -> str: ...

    @property
    def operator(self) -> str: ...

    @property
    def value(self) -> str: ...


class Toleration(ApiType):
    key: str = ""
    operator: str = ""
    value: str = ""
    effect: str = ""
    toleration_seconds: int | None = None


def is_tolerated(taint: Taint, tolerations: Iterable[Toleration]) -> bool:
    return any(
        each.effect in ("", taint.effect) and tolerates(each, taint.key, taint.value)
        for each in tolerations
    )


def tolerates(toleration: KeyedToleration, key: str, value: str) -> bool:
    """Whether a toleration matches a taint's key and value. The caller compares the effects."""
    if toleration.operator == "Exists":
        return toleration.key in ("", key)
    if toleration.key != key:
        return False
    if toleration.operator in ("Gt", "Lt"):
        return compare_integers(value, toleration.operator, toleration.value)
    return toleration.operator in ("", "Equal") and toleration.value == value


def compare_integers(left: str, operator: str, right: str) -> bool:
    """Evaluate ``Gt`` or ``Lt``, as in tolerations and node affinity. False for other text."""
    try:
        difference = int(left) - int(right)
    except ValueError:
        return False
    return difference > 0 if operator == "Gt" else difference < 0
