"""Checks whether the cluster is set up as Usher needs it."""
