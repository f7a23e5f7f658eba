"""The controller: Eviction reconciliation, the default evictor and add-ons. See ``app.py``."""

DISTRIBUTION = "kube-usher"
"""Tells ``kube_usher.py`` that no other distribution has replaced this package."""
