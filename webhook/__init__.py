"""The HTTP rim: AdmissionReview in, AdmissionReview out."""

from webhook import _compat  # noqa: F401
