"""Looks up the cluster state that admission decisions depend on."""
