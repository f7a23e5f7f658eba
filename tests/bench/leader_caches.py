"""The memory of a leader's four largest caches that only fill up, once they are at their limits."""

import uuid
from pathlib import Path

from cluster.caches.store import MAX_DELETED, Store
from cluster.event import Event, EventLevel
from cluster.recorder import EventRecorder
from cluster.resources import PODS
from cluster.responses.decoding import RequestAttributes
from cluster.responses.missing_permissions import PermissionHistory
from controller.add_ons.keep_available import ties
from drain.objects.key import Key

_ENTRIES = 30_000
"""More than any of these caches keeps."""
_BUSY_RESOURCES = 4
"""Pods, Evictions, EvictionRequests and EvictionHolds."""


def _uids(count=_ENTRIES):
    return (str(uuid.uuid4()) for _ in range(count))


def _deleted_uids():
    stores = [Store() for _ in range(_BUSY_RESOURCES)]
    for store in stores:
        for uid in _uids(MAX_DELETED):
            store.delete(Key("shop", "web"), uid, 1)
    return stores


def _tied_pods():
    pods = ties.TiedPods(None, None, Store())
    for uid in _uids():
        pods._is_tied[uid], pods._constraints[uid] = False, ties._Constraints(f"node-{uid}")
    return pods


def _permissions():
    history = PermissionHistory()
    for namespace in _uids():
        with history.tracking(RequestAttributes("get", PODS, namespace)):
            pass
    return history


def _event_series():
    recorder = EventRecorder(None, EventLevel.ALL, None, "")
    for uid in _uids():
        reference = {"namespace": "shop", "uid": uid}
        recorder._series_to_send(reference, Event("EvictionHeld", uid * 5), None)
    return recorder


def _resident_mib():
    lines = Path("/proc/self/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmRSS:")) / 1024


def main():
    kept, start = [], _resident_mib()
    for fill in (_deleted_uids, _tied_pods, _permissions, _event_series):
        before = _resident_mib()
        kept.append(fill())
        print(f"{fill.__name__.strip('_').replace('_', ' ')}: {_resident_mib() - before:.1f} MiB")
    print(f"total: {_resident_mib() - start:.1f} MiB")


if __name__ == "__main__":
    main()
