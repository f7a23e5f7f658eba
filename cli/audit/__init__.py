"""Validate the objects stored in a cluster, for ``usher audit``."""
