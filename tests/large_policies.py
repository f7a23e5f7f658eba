"""Policies at and above the size limits, which the CRD and the rules must judge alike."""

from typing import Any, Final, NamedTuple

from rules.model.policies import (
    MAX_LABEL_KEY,
    MAX_PROBE_PATH,
    MAX_SELECTOR_TERMS,
    MAX_SELECTOR_VALUES,
    MAX_WAIT_TEXT,
    MAX_WINDOWS,
    POLICY_API_VERSION,
    WEEKDAYS,
)
from rules.text.formats import MAX_LABEL_BYTES

type Object = dict[str, Any]


class DeniedSpec(NamedTuple):
    spec: Object
    field: str
    limit: int


class Update(NamedTuple):
    old: Object
    new: Object
    is_admitted: bool


def policy(spec: Object, kind: str = "ResponderPolicy") -> Object:
    return {
        "apiVersion": POLICY_API_VERSION,
        "kind": kind,
        "metadata": {"name": "large"},
        "spec": spec,
    }


def labels(count: int) -> Object:
    return {"matchLabels": {f"k{number}": "v" for number in range(count)}}


def expressions(count: int) -> Object:
    return {"matchExpressions": [{"key": f"k{n}", "operator": "Exists"} for n in range(count)]}


def values(*counts: int) -> Object:
    """A selector with one expression for each count."""
    return {
        "matchExpressions": [
            {"key": "app", "operator": "In", "values": [f"v{n}" for n in range(count)]}
            for count in counts
        ]
    }


def largest_spec(filler: str) -> Object:
    """The largest spec that the CRD admits, whose strings are padded with ``filler``."""

    def texts(count: int, length: int) -> list[str]:
        return [str(number).ljust(length, filler) for number in range(count)]

    keys = texts(MAX_SELECTOR_TERMS, MAX_LABEL_KEY)
    listed = texts(MAX_SELECTOR_VALUES // MAX_SELECTOR_TERMS, MAX_LABEL_BYTES)
    selector = {
        "matchLabels": dict.fromkeys(keys, filler * MAX_LABEL_BYTES),
        "matchExpressions": [{"key": key, "operator": "In", "values": listed} for key in keys],
    }
    text = filler * MAX_WAIT_TEXT
    window = {"days": [text] * len(WEEKDAYS), "from": text, "for": text, "timeZone": text}
    return {
        "podSelector": selector,
        "responders": [
            {"name": f"{'a' * 253}/{number}{'n' * 62}", "priority": 10_000} for number in range(10)
        ],
        "wait": {
            "atMost": text,
            "minAge": text,
            "while": selector,
            "windows": [window] * MAX_WINDOWS,
            "until": {"httpGet": {"port": text, "path": filler * MAX_PROBE_PATH}},
        },
    }


def _selecting(selector: Object) -> Object:
    return {"podSelector": selector, "responders": [{"name": "acme.io/a", "priority": 10_000}]}


def _waiting(wait: Object) -> Object:
    return {"podSelector": {}, "wait": {"atMost": "1h", **wait}}


_LONG_DURATION: Final = "60".rjust(65, "0")
_LARGE_SELECTORS: Final = {
    "labels": (labels(51), "matchLabels", 50),
    "expressions": (expressions(51), "matchExpressions", 50),
    "values": (values(1001), "matchExpressions", 1000),
    "values in total": (values(500, 501), "matchExpressions", 1000),
}
FORMERLY_VALID_SPECS: Final = {
    **{
        f"podSelector: {name}": DeniedSpec(_selecting(selector), f"spec.podSelector.{field}", limit)
        for name, (selector, field, limit) in _LARGE_SELECTORS.items()
    },
    **{
        f"while: {name}": DeniedSpec(
            _waiting({"while": selector}), f"spec.wait.while.{field}", limit
        )
        for name, (selector, field, limit) in _LARGE_SELECTORS.items()
    },
    "atMost": DeniedSpec(_waiting({"atMost": _LONG_DURATION}), "spec.wait.atMost", 64),
    "minAge": DeniedSpec(_waiting({"minAge": _LONG_DURATION}), "spec.wait.minAge", 64),
    "for": DeniedSpec(
        _waiting({"windows": [{"from": "02:00", "for": _LONG_DURATION}]}),
        "spec.wait.windows[0].for",
        64,
    ),
}
DENIED_SPECS: Final = FORMERLY_VALID_SPECS | {
    "label key": DeniedSpec(
        _selecting({"matchLabels": {"k" * 318: "v"}}), "spec.podSelector.matchLabels", 317
    ),
    "label value": DeniedSpec(
        _selecting({"matchLabels": {"k": "v" * 64}}), "spec.podSelector.matchLabels", 63
    ),
    "port": DeniedSpec(
        _waiting({"until": {"httpGet": {"port": "p" * 65}}}), "spec.wait.until.httpGet.port", 64
    ),
}
UPDATES: Final = {
    "up to the limit": Update(_selecting(values(1)), _selecting(values(1000)), is_admitted=True),
    "beyond the limit": Update(_selecting(values(1)), _selecting(values(1001)), is_admitted=False),
    "a first expression": Update(_selecting({}), _selecting(values(1001)), is_admitted=False),
    "more values": Update(_selecting(values(2000)), _selecting(values(2001)), is_admitted=False),
    "fewer values": Update(_selecting(values(2000)), _selecting(values(1999)), is_admitted=True),
    "more labels": Update(_selecting(labels(60)), _selecting(labels(61)), is_admitted=False),
    "labels down to the limit": Update(
        _selecting(labels(60)), _selecting(labels(50)), is_admitted=True
    ),
    "more expressions": Update(
        _selecting(expressions(60)), _selecting(expressions(61)), is_admitted=False
    ),
    "only the values of a selector": Update(
        _selecting(labels(60) | values(2000)), _selecting(labels(60) | values(1)), is_admitted=True
    ),
    **{
        f"another field than {name}": Update(
            each.spec,
            each.spec | {"wait": each.spec.get("wait", {"atMost": "1h"}) | {"keepAvailable": True}},
            is_admitted=True,
        )
        for name, each in FORMERLY_VALID_SPECS.items()
    },
}
