"""A pod in the default evictor's turn, with its request and its Eviction."""

from datetime import timedelta
from typing import Final

from controller.eviction.planning.snapshot import Snapshot
from controller.evictor.planning import (
    EvictionAttempts,
    EvictorPlan,
    plan_evictor,
    responder_status_write,
    status_admission_request,
)
from drain.objects.key import Key
from rules.evaluate import evaluate
from rules.model.api import EVICTOR, Intent, ResponderStatus
from rules.model.decode import decode_model
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.served_objects import NAMESPACE, Document
from tests.fakes.api_store import START

KEY: Final = Key(NAMESPACE, "pod-1-web")


class Scene:
    """A pod whose evictor is Active since START, as documents that tests change."""

    def __init__(self) -> None:
        self.pod = served_objects.pod("web", 1)
        target = served_objects.target_of(self.pod)
        start = format_time(START)
        self.request = served_objects.request("drain", target, 2, start, "a.io/b", Intent.EVICTION)
        self.eviction = served_objects.eviction(KEY.name, target, 3, start)
        self.report: Document = {"name": EVICTOR, "startTime": start}
        self.target: Document = {"name": EVICTOR, "priority": 100, "state": "Active"}
        self.eviction["status"] = {
            "observedGeneration": 1,
            "targetResponders": [self.target],
            "responders": [self.report],
        }
        self.pods = [self.pod]

    def snapshot(self) -> Snapshot:
        return decode_model(
            Snapshot,
            {
                "pods": self.pods,
                "evictions": [self.eviction],
                "evictionRequests": [self.request],
            },
        )

    def plan(self, after: timedelta, attempts: EvictionAttempts | None = None) -> EvictorPlan:
        """The plan; its report is one that the rules admit without a warning."""
        snapshot, now = self.snapshot(), START + after
        plan = plan_evictor(KEY, snapshot, now, attempts)
        if plan.report is not None:
            request = status_admission_request(KEY, plan.report, snapshot, now)
            assert request is not None
            assert evaluate(request).violations == ()
        return plan

    def store(self, report: ResponderStatus | None) -> None:
        """Send the report."""
        assert report is not None
        (entry,) = responder_status_write(KEY, report).apply["status"]["responders"]
        self.report.update(entry)
