"""Issues and rotates the webhook's TLS certificates, and keeps each caBundle up to date."""

from certs import _compat  # noqa: F401
