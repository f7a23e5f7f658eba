"""The pure decisions about drains, which the gate, the controller and the commands share.

Callers supply the time.
"""

DISTRIBUTION = "kube-usher"
"""Tells ``kube_usher.py`` that no other distribution has replaced this package."""
