"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "webhook.gate.requests:request_document": "webhook.gate.calls:request_document",
    "webhook.gate.view:is_believed": "webhook.gate.calls:is_believed",
    "webhook.gate.view:is_noted": "webhook.gate.calls:is_noted",
}

install(ALIASES)
