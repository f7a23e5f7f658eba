"""The stop model's ``usher drain`` and ``usher evict``, which write EvictionRequests."""

import asyncio
import math

from rules.text.times import format_time
from tests.builders import served_objects
from tests.fakes.hold_cluster import instant, seconds_of
from tests.fakes.stateful_set_cluster import HOLDS
from tests.gate.model.availability_schedules import NEVER
from tests.gate.model.stop_schedules import NODE, Program

_REQUESTER = "drain.usher.dev/node"
_QUEUED, _CALLED = "usher.dev/queued-time", "usher.dev/last-call-time"
_OFFER, _BLOCKER = "usher.dev/slot-offer-time", "usher.dev/blocked-by"
_RENEWAL_SECONDS = 45
_POLL_SECONDS = 0.5


class Command:
    def __init__(self, api, program, pods):
        self._api, self._program, self._pods = api, program, pods

    async def run(self, seconds=math.inf, *, is_deadline=False):
        """Request the evictions, and withdraw those that are unfinished after ``seconds``."""
        api = self._api
        end = api.seconds + seconds
        for pod in self._remaining():
            self._request(pod, format_time(instant(math.ceil(end))) if is_deadline else None)
        end += 2 if is_deadline else 0  # the command waits for the controller's verdict
        while self._remaining() and api.seconds < end:
            await asyncio.sleep(min(_POLL_SECONDS, end - api.seconds + 0.001))
            for pod in self._remaining():
                self._renew(pod)
        for pod in self._remaining():
            self._write(pod, "Withdrawn", dict.fromkeys((_QUEUED, _OFFER, _BLOCKER)))

    def withdraw(self):
        """Do what ``--withdraw`` does for requests that are withdrawn already."""
        for pod in self._remaining():
            with self._api.change(HOLDS, self._api.uid_of(pod)) as store:
                store.stored[HOLDS].pop(self._api.uid_of(pod), None)

    def _remaining(self):
        return [pod for pod in self._pods if pod.deleted == NEVER]

    def _name(self, pod):
        prefix = f"drain-{NODE}" if self._program is Program.DRAIN else "evict"
        return f"{prefix}-{self._api.uid_of(pod)}"

    def _request(self, pod, deadline):
        """The request for a pod under a PDB is queued for a slot."""
        api, name, now = self._api, self._name(pod), format_time(instant(self._api.seconds))
        annotations = {"usher.dev/slots": "true", "usher.dev/deadline": deadline}
        if self._program is Program.DRAIN:
            annotations["usher.dev/cordoned-node"] = NODE
        intent = "Eviction"
        if api.cluster.budget(pod.workload):
            intent, annotations = "Withdrawn", annotations | {_QUEUED: now, _CALLED: now}
        if name in api.store.requests:
            self._write(pod, intent, annotations)
            return
        target = {"pod": {"name": pod.name, "uid": api.uid_of(pod)}}
        document = served_objects.request(name, target, 0, now, _REQUESTER, intent)
        document["metadata"]["annotations"] = {k: v for k, v in annotations.items() if v}
        api.create_request(document)

    def _renew(self, pod):
        """Keep a queued request alive, and claim an offered slot."""
        api, name = self._api, self._name(pod)
        annotations = api.store.requests[name]["metadata"]["annotations"]
        if _QUEUED not in annotations:
            return
        changes = dict.fromkeys((_OFFER, _BLOCKER)) if _OFFER in annotations else {}
        if changes or api.seconds - seconds_of(annotations[_CALLED]) >= _RENEWAL_SECONDS:
            changes[_CALLED] = format_time(instant(api.seconds))
            api.merge_request(name, {"metadata": {"annotations": changes}})

    def _write(self, pod, intent, annotations):
        name = self._name(pod)
        generation = self._api.store.requests[name]["metadata"]["generation"] + 1
        metadata = {"annotations": annotations, "generation": generation}
        self._api.merge_request(name, {"metadata": metadata, "spec": {"intent": intent}})
