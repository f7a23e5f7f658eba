"""Evaluate recorded admission requests, for ``usher replay``."""
