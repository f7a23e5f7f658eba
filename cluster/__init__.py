"""The Kubernetes API client, with informers, a work queue and leader election."""

from cluster import _compat  # noqa: F401
