"""Detects Kubernetes' own eviction controller, so that Usher stands down beside it."""
