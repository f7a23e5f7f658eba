"""Usher beside an imitated cluster-autoscaler."""
