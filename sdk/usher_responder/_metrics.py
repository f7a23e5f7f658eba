"""The SDK's Prometheus metrics."""

from typing import Final

from prometheus_client import CollectorRegistry, Counter, Gauge

REGISTRY: Final = CollectorRegistry()
"""Separate from the default registry, so that an embedding program chooses what it serves."""

ACTIVE: Final = Gauge(
    "usher_responder_turns_active",
    "Turns in progress.",
    ["responder"],
    registry=REGISTRY,
)
TURNS: Final = Counter(
    "usher_responder_turns",
    "Turns that have ended, by outcome: completed, given up, failed, or ended early.",
    ["responder", "outcome"],
    registry=REGISTRY,
)
