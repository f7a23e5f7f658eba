"""A class that has gained fields still loads the pickles of earlier releases."""

import pickle

from rules._rule_parts.installation import Installation


def test_fields_that_a_pickle_lacks_get_their_defaults(monkeypatch):
    monkeypatch.setattr(Installation, "__getstate__", lambda _: [False, "warn"])
    loaded = pickle.loads(pickle.dumps(Installation()))
    assert loaded == Installation(pod_policies=False, gate="warn")
