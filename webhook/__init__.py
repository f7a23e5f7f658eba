"""The admission webhook server: HTTPS, AdmissionReview encoding and the eviction gate."""

from webhook import _compat  # noqa: F401
