"""The Kubernetes client, and what is built on it: caches, lookups, queues, Leases and Events."""

from cluster import _compat  # noqa: F401
