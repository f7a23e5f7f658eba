"""The admission rules and the API's models, as pure functions.

Start at :func:`rules.evaluate.evaluate`; :mod:`rules.catalog` lists all rules.
Callers supply the time.
"""

DISTRIBUTION = "kube-usher"
"""Tells ``kube_usher.py`` that no other distribution has replaced this package."""

FAMILIES: dict[str, dict[str, str]] = {
    "immutability": {
        "immutable-fields": "constraints/immutability.py",
        "set-once-fields": "constraints/immutability.py",
        "fixed-target-responders": "eviction/fixed_target_responders.py",
        "fixed-pod-responders": "pod/fixed_pod_responders.py",
    },
    "list-lengths": {
        "max-items": "constraints/list_lengths.py",
        "matching-responders": "eviction/matching_responders.py",
    },
    "priority-range": {
        "minimum-values": "constraints/priority_range.py",
        "maximum-values": "constraints/priority_range.py",
    },
    "reserved-band": {
        "unreserved-domains": "constraints/reserved_band.py",
        "unreserved-priorities": "constraints/reserved_band.py",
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
