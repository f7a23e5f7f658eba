"""The dry run with which a client asks whether the cluster's other rules allow an eviction."""

from typing import Final

PERMISSION_CHECK_ANNOTATION: Final = "usher.dev/permission-check"
"""The gate admits a ``pods/eviction?dryRun=All`` call with this annotation, even for a held pod.

Its 429 would end admission before the other rules have seen the call.
"""
