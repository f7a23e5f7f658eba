"""Fixtures and tests of ``tools.controlplane`` and ``tools.binaries``."""
