"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "webhook.gate.requests:request_document": "webhook.gate.calls:request_document",
    "webhook.gate.view:is_believed": "webhook.gate.calls:can_skip_pod_check",
    "webhook.gate.view:is_noted": "webhook.gate.calls:is_recently_recorded",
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
    "webhook.cluster": "cluster.lookups",
    "webhook.cluster:live_pod": "cluster.lookups:_live_pod",
    "webhook.connection:JSON": "webhook.content:JSON",
    "webhook.endpoints:Endpoint": "webhook.handler:Endpoint",
    "webhook.facts": "cluster.facts",
    "webhook.handler:Validator": "webhook.handler:ReviewHandlers",
    "webhook.listening": "cluster.listening",
    "webhook.logs": "cli.logs",
    "webhook.review:cut": "rules.texts:cut",
    "webhook.review:printable": "rules.texts:printable",
    "webhook.selfcheck": "webhook.health",
    "webhook.settings:BACKLOG": "cluster.listening:BACKLOG",
    "webhook.metrics:Row": "webhook.metrics:WebhookMetrics",
    "webhook.facts:Cluster": "cluster.lookups:ClusterFacts",
    "webhook.gate.words": "webhook.gate.messages",
    "webhook.gate.messages:unheeded": "webhook.gate.messages:skipped_responders_warning",
    "webhook.bounds:Unfinished": "webhook.bounds:IncompleteTransfers",
    "webhook.bounds:Bounds": "webhook.bounds:ConnectionLimiter",
    "webhook.endpoints:Pending": "webhook.endpoints:PendingReview",
    "webhook.endpoints:about": "webhook.endpoints:review_log_fields",
    "webhook.gate.calls:is_noted": "webhook.gate.calls:is_recently_recorded",
    "webhook.gate.calls:is_believed": "webhook.gate.calls:can_skip_pod_check",
    "webhook.gate.decision:Caller": "webhook.gate.decision:CallerKind",
    "webhook.gate.decision:Found": "webhook.gate.decision:ClassifiedPod",
    "webhook.gate.decision:look_at": "webhook.gate.decision:classify_pod",
    "webhook.gate.progress:OwnRequest": "webhook.gate.progress:GateRequest",
    "webhook.gate.progress:Progress": "webhook.gate.progress:GateProgress",
    "webhook.gate.view:View": "webhook.gate.view:GateView",
    "webhook.gate.view:Known": "webhook.gate.view:CachedRequest",
    "webhook.handler:Reviews": "webhook.handler:ReviewHandlers",
    "webhook.health:Health": "webhook.health:ReadinessChecks",
    "webhook.metrics:Metrics": "webhook.metrics:WebhookMetrics",
    "webhook.serving:meanwhile": "webhook.serving:in_background",
    "webhook.settings:Settings": "webhook.settings:WebhookSettings",
}

install(ALIASES)
