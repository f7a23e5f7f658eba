"""Pods and PDBs as the slot table sees them."""

from drain.disruption.pdb_outlook import UNBLOCK_ANNOTATION
from drain.disruption.slots import EvictionCandidate
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck
from rules.model.decode import decode_model

DB = "db.acme.io/failover"


def pod(name="db-0", responders=(DB,), workload="StatefulSet/db", *, draining=False, **changes):
    facts = {name: changes.pop(name) for name in EvictionCandidate._fields if name in changes}
    guarded = PodForPdbCheck("shop", {"app": "db"}, "Running", is_ready=True)._replace(**changes)
    return EvictionCandidate(name, guarded, responders, workload, draining, **facts)


def budget(healthy, desired, name="db", policy="", *, opt_in="", **status):
    counts = {"currentHealthy": healthy, "desiredHealthy": desired, "expectedPods": 5}
    counts |= {"disruptionsAllowed": max(healthy - desired, 0), "observedGeneration": 1}
    spec = {"selector": {"matchLabels": {"app": "db"}}, "unhealthyPodEvictionPolicy": policy}
    metadata = {"name": name, "namespace": "shop", "generation": 1}
    metadata["annotations"] = {UNBLOCK_ANNOTATION: opt_in}
    return decode_model(Pdb, {"metadata": metadata, "spec": spec, "status": counts | status})
