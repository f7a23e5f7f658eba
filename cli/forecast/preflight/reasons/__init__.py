"""The preflight checks, one per module. Each is also a finding of ``usher check``."""
