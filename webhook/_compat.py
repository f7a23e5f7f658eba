"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "webhook.gate.requests:request_document": "webhook.gate.calls:request_document",
    "webhook.gate.view:is_believed": "webhook.gate.calls:is_believed",
    "webhook.gate.view:is_noted": "webhook.gate.calls:is_noted",
    "webhook.review:MAX_CAUSES": "webhook.response:MAX_CAUSES",
    "webhook.review:MAX_TEXT": "webhook.response:MAX_TEXT",
    "webhook.review:MAX_WARNING": "webhook.response:MAX_WARNING",
    "webhook.review:MAX_WARNINGS": "webhook.response:MAX_WARNINGS",
    "webhook.review:MAX_ANNOTATION": "webhook.response:MAX_ANNOTATION",
    "webhook.review:decision": "webhook.response:decision",
    "webhook.review:encode": "webhook.response:encode",
    "webhook.review:respond": "webhook.response:respond",
    "webhook.review:encode_revision": "webhook.response:encode_revision",
    "webhook.review:outcome": "webhook.response:outcome",
    "webhook.review:warnings": "webhook.response:warnings",
}

install(ALIASES)
