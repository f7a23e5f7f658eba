"""Enforces a policy's ``wait``: the wait responder, probes, and turns under ``keepAvailable``."""
