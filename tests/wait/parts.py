"""Cached pods, records and a clock, for testing the parts of ``keepAvailable`` one at a time."""

from types import SimpleNamespace

from cluster.caches.store import build_cache_entry
from cluster.failures import Forbidden, NotFound
from controller.eviction.caches import read_pod
from drain.objects.key import Key
from rules.model.api import PodReference
from rules.model.hold_record import Phase, WorkloadStatus, new_hold

WEB = Key("shop", "Deployment/web")
DB = Key("shop", "StatefulSet/db")
NEVER_GRANTED = Forbidden("forbidden", permission="get it")
JUST_REFUSED = Forbidden("forbidden", permission="get it", refused_seconds=0)


class Clock:
    """Replaces the monotonic clock of some modules."""

    START = 1000.0

    def __init__(self, monkeypatch, *modules):
        self.seconds = 0
        for module in modules:
            monkeypatch.setattr(module, "monotonic", lambda: self.START + self.seconds)


class Objects:
    """A cluster that only serves objects, by the names of their resource and their own."""

    def __init__(self, **objects):
        self.objects = objects
        self.reads = []

    async def get(self, resource, key, subresource=""):
        self.reads.append("/".join(filter(None, (resource.name, key.name, subresource))))
        found = self.objects.get(resource.name, {}).get(key.name, NotFound("not found"))
        if isinstance(found, Exception):
            raise found
        return found


def pod_document(uid, workload=WEB, *, state="ready", template="v1", node="node-1"):
    """``state`` is ready, unready, terminating or ended. The pod's name is ``pod-UID``."""
    kind, name = workload.name.split("/")
    labels = {"controller-revision-hash": template}
    if kind == "Deployment":
        kind, name, labels = "ReplicaSet", f"{name}-{template}", {"pod-template-hash": template}
    metadata = {
        "namespace": workload.namespace,
        "name": f"pod-{uid}",
        "uid": uid,
        "resourceVersion": "1",
        "labels": labels,
        "ownerReferences": [{"kind": kind, "name": name, "controller": True}],
    }
    if state == "terminating":
        metadata["deletionTimestamp"] = "2026-07-01T12:00:00Z"
    ready = {"type": "Ready", "status": str(state in ("ready", "terminating"))}
    status = {"phase": "Failed" if state == "ended" else "Running", "conditions": [ready]}
    return {"metadata": metadata, "spec": {"nodeName": node}, "status": status}


def cached_pod(uid, workload=WEB, **options):
    document = pod_document(uid, workload, **options)
    return build_cache_entry(document, read_pod(document))


def cached_pods(uids, workload=WEB, *, unready="", terminating="", new=""):
    """Each letter is a pod. The ``new`` ones have the second template of a rollout."""
    states = dict.fromkeys(unready, "unready") | dict.fromkeys(terminating, "terminating")
    templates = dict.fromkeys(new, "v2")
    return [
        cached_pod(uid, workload, state=states.get(uid, "ready"), template=templates.get(uid, "v1"))
        for uid in uids
    ]


def record(uid, phase=Phase.WAITING, workload=WEB, **answer):
    hold = new_hold(workload.namespace, PodReference(f"pod-{uid}", uid), "node-1")
    return hold.with_status(phase=phase, workload=WorkloadStatus(name=workload.name, **answer))


def core_with(cluster, **waits):
    return SimpleNamespace(cluster=cluster, wait_checker=SimpleNamespace(**waits))
