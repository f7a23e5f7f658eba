"""The cluster in the picture of ``usher check``, and the builders that its tests share."""

import json
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from cli._check.building import build_report
from cli._check.report import Report
from cli._check.state import ClusterState, GateAnswer, Probe, Webhook
from cli.preflight.check import PreflightContext
from cli.preflight.pods import DrainedPod
from cli.status.leadership import read_leader_status
from rules.api import RESPONDERS_ANNOTATION
from rules.decode import decode_model
from rules.pdbs import DisruptionBudget
from rules.policies import LabelRequirement, LabelSelector, ResponderPolicy
from tools.generate.status_scene import FAILOVER, LEASE, NOW, before, lease

_NOT_SYSTEM: Final = LabelSelector(
    match_expressions=(LabelRequirement("kubernetes.io/metadata.name", "NotIn", ("kube-system",)),)
)
WEBHOOKS: Final = (
    Webhook("gate.usher.dev", _NOT_SYSTEM),
    Webhook("pods.mutate.usher.dev", _NOT_SYSTEM),
)


def pod(
    workload: str, number: int = 0, *responders: str, node: str = "node-1", **metadata: Any
) -> DrainedPod:
    """A ready pod of ``namespace/Kind/name``, labeled ``app=name``. The last responder is first."""
    namespace, kind, name = workload.split("/", 2)
    declared = [{"name": each, "priority": 1000 + n} for n, each in enumerate(responders)]
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": name, "controller": True}
    if kind == "Deployment":
        owner |= {"kind": "ReplicaSet", "name": f"{name}-5f7c"}
    defaults = {
        "name": f"{name}-{number}",
        "namespace": namespace,
        "creationTimestamp": before(hours=1),
        "labels": {"app": name, "pod-template-hash": "5f7c"},
        "annotations": {RESPONDERS_ANNOTATION: json.dumps(declared)} if declared else {},
        "ownerReferences": [owner],
    }
    ready = {"type": "Ready", "status": "True"}
    status = {"phase": "Running", "startTime": before(hours=1), "conditions": [ready]}
    document = {"metadata": defaults | metadata, "spec": {"nodeName": node}, "status": status}
    return decode_model(DrainedPod, document)


def pdb(workload: str, healthy: int, desired: int, **spec: Any) -> DisruptionBudget:
    """The PDB of a workload whose pods are all healthy."""
    namespace, _, name = workload.split("/", 2)
    counts = {"currentHealthy": healthy, "expectedPods": healthy, "desiredHealthy": desired}
    document = {
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"selector": {"matchLabels": {"app": name}}, **(spec or {"minAvailable": desired})},
        "status": {**counts, "disruptionsAllowed": healthy - desired},
    }
    return decode_model(DisruptionBudget, document)


def policy(workload: str, **spec: Any) -> ResponderPolicy:
    namespace, _, name = workload.split("/", 2)
    document = {
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"podSelector": {"matchLabels": {"app": name}}, **spec},
    }
    return decode_model(ResponderPolicy, document)


def cluster(*objects: object, heard: Sequence[str] = (FAILOVER,), **changes: Any) -> ClusterState:
    """A healthy installation with these pods, PDBs and policies."""
    context = PreflightContext(
        NOW,
        budgets=tuple(each for each in objects if isinstance(each, DisruptionBudget)),
        policies=tuple(each for each in objects if isinstance(each, ResponderPolicy)),
        heard=frozenset(heard),
    )
    pods = [each for each in objects if isinstance(each, DrainedPod)]
    leadership = read_leader_status(LEASE, lease(), NOW)
    state = ClusterState(context, pods, WEBHOOKS, GateAnswer(Probe.ANSWERED), leadership)
    return replace(state, **changes)


def report() -> Report:
    job, db, web = "batch/Job/export", "shop/StatefulSet/db", "shop/Deployment/web"
    runner, cart = "ci/Deployment/runner", "shop/Deployment/cart"
    return build_report(
        cluster(
            pod(job),
            policy(job, wait={"atMost": "4h"}),
            pod(runner, annotations={"karpenter.sh/do-not-disrupt": "true"}),
            pod(db, 0, FAILOVER),
            pod(db, 1, FAILOVER),
            pod(db, 2, node="node-2"),
            pdb(db, healthy=3, desired=2),
            policy(db, responders=[{"name": FAILOVER, "priority": 5000}]),
            pod(web, 0),
            pod(web, 1, node="node-2"),
            pdb(web, healthy=2, desired=1),
            pod(cart, node="node-2"),
            pdb(cart, healthy=1, desired=1),
        )
    )
