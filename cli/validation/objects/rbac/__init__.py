"""Evaluate RBAC permissions offline, from manifests."""
