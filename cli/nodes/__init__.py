"""Show zone health and simulate node failures, for ``usher nodes``."""
