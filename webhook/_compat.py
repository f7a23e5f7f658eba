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

# Names of the first release. A target may itself be an alias.
ALIASES |= {
    "webhook.app:every": "webhook.serving:every",
    "webhook.cluster": "cluster.questions",
    "webhook.cluster:live_pod": "cluster.questions:_live_pod",
    "webhook.connection:JSON": "webhook.content:JSON",
    "webhook.endpoints:Endpoint": "webhook.handler:Endpoint",
    "webhook.facts": "cluster.facts",
    "webhook.handler:Validator": "webhook.handler:Reviews",
    "webhook.listening": "cluster.listening",
    "webhook.logs": "cli.logs",
    "webhook.review:cut": "rules.texts:cut",
    "webhook.review:printable": "rules.texts:printable",
    "webhook.selfcheck": "webhook.health",
    "webhook.settings:BACKLOG": "cluster.listening:BACKLOG",
    "webhook.metrics:Row": "webhook.metrics:Metrics",
    "webhook.facts:Cluster": "cluster.questions:ClusterFacts",
}

install(ALIASES)
