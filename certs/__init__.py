"""Issues and rotates the webhook's TLS certificates, and keeps each caBundle up to date."""

DISTRIBUTION = "kube-usher"
"""Tells ``kube_usher.py`` that no other distribution has replaced this package."""
