"""Builds the webhook's handlers with the product's wiring, but without a server."""

from cluster.clock import now
from webhook.limits import ConnectionLimiter
from webhook.metrics import WebhookMetrics
from webhook.wiring import wire


def wire_webhook(settings, policy, cluster, clock=now):
    """``cluster`` is a LookupClient, or None for an offline webhook. Nothing is recorded."""
    metrics = WebhookMetrics()
    return wire(
        settings,
        policy,
        metrics=metrics,
        limiter=ConnectionLimiter(settings, metrics.record_http_error),
        cluster=cluster,
        clock=clock,
        recorder=None,
    )
