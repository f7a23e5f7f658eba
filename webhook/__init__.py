"""The admission webhook server: HTTPS, AdmissionReview encoding and the eviction gate."""

DISTRIBUTION = "kube-usher"
"""Tells ``kube_usher.py`` that no other distribution has replaced this package."""
