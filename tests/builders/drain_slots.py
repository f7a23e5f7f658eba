"""Pods with a responder, and a PDB that leaves ``usher drain`` one slot for them."""

from drain.objects.pod import Pod
from rules.model.decode import decode_model


def pod(name, **metadata):
    document = {
        "metadata": {"name": name, "uid": name, "namespace": "db", **metadata},
        "spec": {"evictionResponders": [{"name": "db.acme.io/failover", "priority": 5000}]},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
    }
    return decode_model(Pod, document)


def budgets(_query):
    budget = {
        "metadata": {"name": "db", "namespace": "db"},
        "spec": {"selector": {}},
        "status": {"disruptionsAllowed": 1},
    }
    return [budget]
