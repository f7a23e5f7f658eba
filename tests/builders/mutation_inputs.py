"""EvictionRequests and Evictions that the mutations change."""

from typing import Any

from tests.cases import change, load_cases
from tests.rules.revising import Json

BY_ID = {case.id: case for case in load_cases()}
REQUEST = BY_ID["target-exists: a pod that runs"].object
EVICTION = BY_ID["heartbeat-spacing: five seconds apart"].object


def request_without_uid(**changes: Any) -> Json:
    return change(REQUEST, changes.get("set", {}), changes.get("unset", ["spec.target.pod.uid"]))


def with_requesters(*intents: str) -> Json:
    requesters = [
        {"name": f"r{number}.acme.io/drain", "intent": intent, "x-unknown": number}
        for number, intent in enumerate(intents)
    ]
    return change(EVICTION, {"status.requesters": requesters})
