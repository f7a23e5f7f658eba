"""Keeps cluster-autoscaler from spending its attempts on nodes with held pods."""
