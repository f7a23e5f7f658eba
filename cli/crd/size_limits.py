"""Limits the size of a ResponderPolicy, also while the webhook is unavailable.

API servers ratchet the keywords, and do not apply them to a write of the status. Kubernetes 1.30
does run the spec's CEL rules for such a write, without ratcheting. So each CEL rule here admits an
unchanged value by itself.
"""

from typing import Final

from cli.crd.cel import CelRule, with_cel_rules
from cli.crd.type_hints import Schema
from rules.model.policies import (
    MAX_LABEL_KEY,
    MAX_PROBE_PATH,
    MAX_SELECTOR_TERMS,
    MAX_SELECTOR_VALUES,
    MAX_WAIT_TEXT,
    TOO_MANY_VALUES,
)
from rules.policy.size_limits import RULE
from rules.text.formats import MAX_LABEL_BYTES


def _count_values(expressions: str) -> str:
    return f"{expressions}.map(e, has(e.values) ? size(e.values) : 0).sum()"


_HAS_FEW_VALUES: Final = f"{_count_values('self')} <= {MAX_SELECTOR_VALUES}"
# Two rules, because an API server cannot estimate the cost of a loop over an optional `oldSelf`.
_VALUE_RULES: Final = (
    CelRule(
        name=RULE.name,
        rule=f"oldSelf.hasValue() || {_HAS_FEW_VALUES}",
        message=TOO_MANY_VALUES,
        optional_old=True,
    ),
    CelRule(
        name=RULE.name,
        rule=f"""
            self == oldSelf || {_HAS_FEW_VALUES}
            || {_count_values("self")} <= {_count_values("oldSelf")}
        """,
        message=TOO_MANY_VALUES,
    ),
)
# No keyword limits the keys of a map.
_KEY_RULE: Final = CelRule(
    name=RULE.name,
    rule=f"""
        (oldSelf.hasValue() && self == oldSelf.value())
        || self.all(key, size(key) <= {MAX_LABEL_KEY})
    """,
    message=f"keys may not be more than {MAX_LABEL_KEY} characters",
    optional_old=True,
)


def add_size_limits(spec: Schema) -> None:
    """Limit each list, map and string of a policy's ``spec`` that has no limit in the model."""
    wait = spec["properties"]["wait"]["properties"]
    _limit_selector(spec["properties"]["podSelector"]["properties"])
    _limit_selector(wait["while"]["properties"])
    window = wait["windows"]["items"]["properties"]
    probe = wait["until"]["properties"]["httpGet"]["properties"]
    for text in (
        wait["atMost"],
        wait["minAge"],
        window["days"]["items"],
        window["from"],
        window["for"],
        window["timeZone"],
        probe["port"],
    ):
        text["maxLength"] = MAX_WAIT_TEXT
    probe["path"]["maxLength"] = MAX_PROBE_PATH


def _limit_selector(fields: Schema) -> None:
    labels, expressions = fields["matchLabels"], fields["matchExpressions"]
    labels["maxProperties"] = MAX_SELECTOR_TERMS
    labels["additionalProperties"]["maxLength"] = MAX_LABEL_BYTES
    expressions["maxItems"] = MAX_SELECTOR_TERMS
    requirement = expressions["items"]["properties"]
    requirement["key"]["maxLength"] = MAX_LABEL_KEY
    requirement["values"]["items"]["maxLength"] = MAX_LABEL_BYTES
    fields["matchLabels"] = with_cel_rules(labels, [_KEY_RULE])
    fields["matchExpressions"] = with_cel_rules(expressions, _VALUE_RULES)
