"""The API types, and the decisions that servers and commands share, as pure functions.

For admission, start at :func:`rules.evaluate.evaluate`; :mod:`rules.catalog` lists all rules.
The private packages decide on holds, waits, disruptions and warnings. Callers supply the time.
"""

from rules import _compat  # noqa: F401

FAMILIES: dict[str, dict[str, str]] = {
    "immutability": {
        "immutable-fields": "constraints.py",
        "set-once-fields": "constraints.py",
        "fixed-target-responders": "eviction/fixed_target_responders.py",
        "fixed-pod-responders": "pod/fixed_pod_responders.py",
    },
    "list-lengths": {
        "max-items": "constraints.py",
        "matching-responders": "eviction/matching_responders.py",
    },
    "priority-range": {"minimum-values": "constraints.py", "maximum-values": "constraints.py"},
    "reserved-band": {
        "unreserved-domains": "constraints.py",
        "unreserved-priorities": "constraints.py",
        "responder-priorities": "eviction/responder_priorities.py",
    },
    "single-active": {"responder-states": "eviction/responder_states.py"},
    "responder-only-status": {
        "responder-identity": "guards/responder_identity.py",
        "active-reports": "eviction/active_reports.py",
        "controller-fields": "guards/controller_fields.py",
    },
}
"""The six rule families, each with its rule ids and their files in this package."""
