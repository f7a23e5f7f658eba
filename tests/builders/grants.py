"""The settings of a cluster whose owner has given two grants."""

import json
from datetime import UTC, datetime, timedelta

TABLE = {"db.acme.io/*": "1000-49999"}
TEAM = {"namespaces": ["team-a", "team-a-jobs"], "responders": {"team-a.acme.io/*": "1000-49999"}}
LEDGER = {
    "namespaces": ["payments"],
    "podLabels": {"app": "ledger"},
    "until": "2027-03-01",
    "responders": {"db.acme.io/failover": "90000-90000"},
}
GRANTS = {"team-a": TEAM, "ledger-migration": LEDGER}
FLUSH = {"name": "team-a.acme.io/flush", "priority": 2000}
AHEAD = {"name": "db.acme.io/failover", "priority": 90000}
EXPIRED = datetime(2027, 3, 2, tzinfo=UTC)
"""The first second after ``LEDGER`` has ended."""
EXPIRING = EXPIRED - timedelta(days=14)
"""The first second in which it causes warnings."""
VALID = EXPIRING - timedelta(seconds=1)
CONTROLLER = {"apiVersion": "v1", "kind": "Owner", "name": "o", "uid": "1", "controller": True}


def grant_entries(grants):
    """Return the values of ``--responder-grants``."""
    return tuple(f"{name}={json.dumps(grant)}" for name, grant in grants.items())


def grant_flags(grants=GRANTS, mode="deny"):
    """Return the arguments of ``PolicyOptions``."""
    return {
        "enforce": (f"allowed-responders={mode}",),
        "allowed_responders": tuple(f"{key}={value}" for key, value in TABLE.items()),
        "responder_grants": grant_entries(grants),
    }


def with_owner(document, owner=CONTROLLER):
    return document | {"metadata": document["metadata"] | {"ownerReferences": [owner]}}


BAD_GRANTS = {
    "unknown key": {"untill": "2027-03-01"},
    "no namespaces": {"namespaces": []},
    "namespaces as text": {"namespaces": "payments"},
    "wildcard namespace": {"namespaces": ["*"]},
    "no responders": {"responders": {}},
    "responders as a list": {"responders": ["db.acme.io/failover"]},
    "name without a domain": {"responders": {"failover": "1000-2000"}},
    "one priority": {"responders": {"db.acme.io/failover": 90000}},
    "reversed range": {"responders": {"db.acme.io/failover": "2000-1000"}},
    "range too high": {"responders": {"db.acme.io/failover": "1000-100001"}},
    "labels as text": {"podLabels": "app=ledger"},
    "label key": {"podLabels": {"a b": "c"}},
    "label value": {"podLabels": {"app": "a b"}},
    "empty date": {"until": ""},
    "local date": {"until": "01.03.2027"},
    "date as a number": {"until": 20270301},
    "no such day": {"until": "2027-02-29"},
    "no such hour": {"until": "2027-03-01T24:00:00Z"},
}
"""Each makes ``LEDGER`` invalid."""
