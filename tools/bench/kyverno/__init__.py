"""``usher validate`` compared with ``kyverno apply``: ``make bench-kyverno``."""
