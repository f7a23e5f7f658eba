"""The Kubernetes client, and what is built on it: caches, lookups, queues, Leases and Events."""

DISTRIBUTION = "kube-usher"
"""Tells ``kube_usher.py`` that no other distribution has replaced this package."""
