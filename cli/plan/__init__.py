"""Run the controller's planners offline, for ``usher plan``."""
