"""Policies in ``usher validate`` and ``usher test``."""
