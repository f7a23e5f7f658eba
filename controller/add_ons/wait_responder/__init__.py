"""Enforces a policy's ``wait``: the wait responder, probes, and the line for turns."""
