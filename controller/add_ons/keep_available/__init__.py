"""Enforces ``wait.keepAvailable``: which replicas take turns, are surged, or go last."""
