"""The preflight checks, one per module."""
