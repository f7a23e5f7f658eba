"""Preflight checks: predict what a drain would do with each pod. No I/O."""
