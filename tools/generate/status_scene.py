"""Pods in every phase of their eviction, as objects of the API tell it."""

from datetime import UTC, datetime, timedelta
from typing import Any, Final

from cli.connection.leadership import read_leader_status
from cli.status.overview import Overview, PartialPod, PodSummary, pod_evictions, summarize_pod
from drain.objects.key import Key
from rules.model.api import EVICTOR, Eviction, EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import (
    CALL_TIME_ANNOTATION,
    CALLER_ANNOTATION,
    GATE_REQUESTER,
)
from rules.text.times import format_time

NOW: Final = datetime(2026, 7, 1, 12, tzinfo=UTC)
LEASE: Final = Key("usher-system", "usher-controller")
FAILOVER: Final = "db.acme.io/failover"
BUDGET: Final = (
    "Attempt 3 to evict the pod was refused: Cannot evict pod as it would violate the pod's "
    "disruption budget. The disruption budget db-budget needs 2 healthy pods and has 2 currently"
)


def before(**span: float) -> str:
    return format_time(NOW - timedelta(**span))


def uid(name: str) -> str:
    return f"uid-of-{name}"


def pod(name: str, node: str = "node-1", **metadata: Any) -> PodSummary:
    document = {"metadata": {"uid": uid(name), **metadata}, "spec": {"nodeName": node}}
    return summarize_pod(decode_model(PartialPod, document))


def request(
    name: str,
    requester: str = "drain.usher.dev/node",
    *,
    intent: str = "Eviction",
    **annotations: str,
) -> EvictionRequest:
    return decode_model(
        EvictionRequest,
        {
            "metadata": {
                "name": f"{requester.partition('.')[0]}-{name}",
                "namespace": "db",
                "uid": f"{requester}-{name}",
                "creationTimestamp": before(minutes=30),
                "annotations": {key.replace("_", "/"): value for key, value in annotations.items()},
            },
            "spec": {
                "requester": requester,
                "intent": intent,
                "target": {"pod": {"name": name, "uid": uid(name)}},
            },
        },
    )


def gate_request(name: str, caller: str, seconds: float) -> EvictionRequest:
    annotations = {CALLER_ANNOTATION: caller, CALL_TIME_ANNOTATION: before(seconds=seconds)}
    return request(name, GATE_REQUESTER, **annotations)


def eviction(
    name: str,
    states: dict[str, str] | None = None,
    *,
    failure: str = "",
    **report: Any,
) -> Eviction:
    """The Eviction of a pod; ``report`` is what the Active responder tells."""
    states = states or {}
    active = next((responder for responder, state in states.items() if state == "Active"), "")
    conditions = [
        {"type": "Failed", "status": "True", "reason": failure, "message": "The pod still exists."}
    ]
    return decode_model(
        Eviction,
        {
            "metadata": {
                "name": f"pod-1-{name}",
                "namespace": "db",
                "uid": f"eviction-of-{name}",
                "creationTimestamp": before(minutes=20),
            },
            "spec": {"target": {"pod": {"name": name, "uid": uid(name)}}},
            "status": {
                "observedGeneration": 1,
                "conditions": conditions if failure else [],
                "targetResponders": [
                    {"name": responder, "priority": 1000 - place * 300, "state": state}
                    for place, (responder, state) in enumerate(states.items())
                ],
                "responders": [{"name": active, **report}] if active else [],
            },
        },
    )


def lease(
    holder: str = "usher-7d9f_3c0e", *, silent: float = 1, **annotations: str
) -> dict[str, Any]:
    return {
        "metadata": {"annotations": annotations},
        "spec": {
            "holderIdentity": holder,
            "leaseDurationSeconds": 15,
            "acquireTime": before(days=2, hours=3),
            "renewTime": before(seconds=silent),
        },
    }


PODS: Final = {
    Key("db", each): pod(each)
    for each in ("db-0", "db-1", "web-5f7c9d8b6-x2v8q", "cache-0", "lost-0", "back-0", "queue-0")
}
EVICTIONS: Final = [
    eviction(
        "db-0",
        {"backup.acme.io/flush": "Completed", FAILOVER: "Active", EVICTOR: "Inactive"},
        startTime=before(minutes=3, seconds=20),
        heartbeatTime=before(seconds=12),
        expectedCompletionTime=before(minutes=-5),
        message="syncing replicas, 40 % done",
    ),
    eviction(
        "db-1",
        {FAILOVER: "Completed", EVICTOR: "Active"},
        startTime=before(minutes=10),
        heartbeatTime=before(minutes=1),
        message=BUDGET,
    ),
    eviction("cache-0", {EVICTOR: "Active"}, startTime=before(seconds=5)),
    eviction("lost-0", failure="NoFurtherResponder"),
    eviction("back-0", {FAILOVER: "Active"}, startTime=before(minutes=18)),
]
REQUESTS: Final = [
    gate_request("db-0", "system:serviceaccount:kube-system:cluster-autoscaler", 4),
    request("db-0", "drain.usher.dev/node", **{"usher.dev/deadline": before(minutes=-10)}),
    request("db-1"),
    request("web-5f7c9d8b6-x2v8q", "nodes.acme.io/drain"),
    request("cache-0"),
    request("lost-0"),
    request("back-0", intent="Withdrawn"),
]


def overview(**changes: Any) -> Overview:
    """Everything of the scene."""
    shown = Overview(
        now=NOW,
        leadership=read_leader_status(LEASE, lease(), NOW),
        evictions=pod_evictions(PODS, EVICTIONS, REQUESTS),
        present=frozenset(each.uid for each in PODS.values()),
    )
    return shown._replace(**changes)
