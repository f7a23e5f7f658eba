"""``usher validate`` compared with ``kyverno apply``: ``make bench NAME=kyverno``."""
