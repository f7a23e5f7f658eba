"""Certificates: issuing is pure, storing and watching are not."""

from certs import _compat  # noqa: F401
