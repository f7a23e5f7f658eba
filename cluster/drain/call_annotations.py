"""The annotations by which the gate recognizes special ``pods/eviction`` calls of Usher."""

from typing import Final

PERMISSION_CHECK_ANNOTATION: Final = "usher.dev/permission-check"
"""The gate admits a ``pods/eviction?dryRun=All`` call with this annotation, even for a held pod.

The call asks the cluster's other rules. A 429 would end admission before they have seen it.
"""

THEN_EVICT_ANNOTATION: Final = "usher.dev/then-evict"
"""Marks the calls of ``--then-evict``.

Any client can imitate them. They skip responders only beside a request whose deadline has passed.
"""
