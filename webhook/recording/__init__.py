"""Record admission reviews for ``usher replay``."""
