"""The cluster in the picture of ``usher check``, and the builders that its tests share."""

import json
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from cli.connection.leadership import read_leader_status
from cli.forecast.objects.pod_fields import decode_pod
from cli.forecast.objects.services import Service
from cli.forecast.objects.storage import PersistentVolume
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.report.building import build_report
from cli.forecast.report.model import Report
from cli.forecast.state import ClusterState
from cluster.installation.registration.probe import GateAnswer, Probe
from cluster.installation.registration.webhooks import Webhook
from drain.objects.node import Node
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.decode import decode_model
from rules.model.policies import LabelRequirement, LabelSelector, ResponderPolicy
from tools.generate.status_scene import FAILOVER, LEASE, NOW, before, lease

_NOT_SYSTEM: Final = LabelSelector(
    match_expressions=(LabelRequirement("kubernetes.io/metadata.name", "NotIn", ("kube-system",)),)
)
HOSTNAME: Final = "kubernetes.io/hostname"
ZONE: Final = "topology.kubernetes.io/zone"
REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
WEBHOOKS: Final = (
    Webhook("gate.usher.dev", _NOT_SYSTEM),
    Webhook("pods.mutate.usher.dev", _NOT_SYSTEM),
)


def pod(
    workload: str,
    number: int = 0,
    *responders: str,
    node: str = "node-1",
    spec: dict[str, Any] | None = None,
    **metadata: Any,
) -> Pod:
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
    spec = {"nodeName": node, **(spec or {})}
    document = {"metadata": defaults | metadata, "spec": spec, "status": status}
    return decode_pod(document)


def node(name: str, labels: dict[str, str] | None = None, **spec: Any) -> Node:
    metadata = {"name": name, "labels": {HOSTNAME: name, **(labels or {})}}
    return decode_model(Node, {"metadata": metadata, "spec": spec})


def volume(zone: str) -> PersistentVolume:
    """A PersistentVolume that only the nodes of ``zone`` can mount."""
    term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}
    return PersistentVolume(spec={"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}})


def spread(app: str, key: str = HOSTNAME, **constraint: Any) -> dict[str, Any]:
    """The part of a pod's spec that must spread the pods labeled ``app`` over ``key``."""
    hard = {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": "DoNotSchedule"}
    selector = {"labelSelector": {"matchLabels": {"app": app}}}
    return {"topologySpreadConstraints": [hard | selector | constraint]}


def apart(app: str, key: str = HOSTNAME, **term: Any) -> dict[str, Any]:
    """The part of a pod's spec that keeps it away from the pods labeled ``app``."""
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}, **term}
    return {"affinity": {"podAntiAffinity": {REQUIRED: [term]}}}


def pdb(workload: str, healthy: int, desired: int, **spec: Any) -> Pdb:
    """The PDB of a workload whose pods are all healthy."""
    namespace, _, name = workload.split("/", 2)
    counts = {"currentHealthy": healthy, "expectedPods": healthy, "desiredHealthy": desired}
    document = {
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"selector": {"matchLabels": {"app": name}}, **(spec or {"minAvailable": desired})},
        "status": {**counts, "disruptionsAllowed": healthy - desired},
    }
    return decode_model(Pdb, document)


def policy(workload: str, **spec: Any) -> ResponderPolicy:
    namespace, _, name = workload.split("/", 2)
    document = {
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"podSelector": {"matchLabels": {"app": name}}, **spec},
    }
    return decode_model(ResponderPolicy, document)


def service(workload: str, **spec: Any) -> Service:
    """A Service with the workload's name, which sends requests to port 8080 of its pods."""
    namespace, _, name = workload.split("/", 2)
    spec = {"selector": {"app": name}, "ports": [{"port": 80, "targetPort": 8080}], **spec}
    return decode_model(Service, {"metadata": {"name": name, "namespace": namespace}, "spec": spec})


def cluster(*objects: object, heard: Sequence[str] = (FAILOVER,), **changes: Any) -> ClusterState:
    """A healthy installation with these nodes, pods, PDBs, policies and Services."""
    context = PreflightContext(
        NOW,
        budgets=tuple(each for each in objects if isinstance(each, Pdb)),
        policies=tuple(each for each in objects if isinstance(each, ResponderPolicy)),
        heard=frozenset(heard),
    )
    pods = [each for each in objects if isinstance(each, Pod)]
    leadership = changes.pop("leadership", read_leader_status(LEASE, lease(), NOW))
    context = replace(context, settings=leadership.settings)
    state = ClusterState(context, pods, WEBHOOKS, GateAnswer(Probe.ANSWERED), leadership)
    nodes = [each for each in objects if isinstance(each, Node)]
    services = [each for each in objects if isinstance(each, Service)]
    return replace(state, nodes=nodes, services=services, **changes)


def report() -> Report:
    job, db = "analytics/Job/nightly-export", "shop/StatefulSet/orders-postgresql"
    cart, zookeeper = "shop/Deployment/checkout-api", "kafka/StatefulSet/zookeeper"
    dns = "kube-system/Deployment/coredns"
    names = [f"ip-10-0-{each}.ec2.internal" for each in ("12-184", "47-9", "83-201")]
    return build_report(
        cluster(
            *map(node, names),
            pod(job, node=names[0], spec={"volumes": [{"emptyDir": {}}]}),
            policy(job, wait={"atMost": "4h"}),
            *(pod(db, n, FAILOVER, node=names[n]) for n in range(2)),
            pdb(db, healthy=2, desired=1),
            *(pod(zookeeper, n, node=names[n], spec=apart("zookeeper")) for n in range(3)),
            pdb(zookeeper, healthy=3, desired=2, maxUnavailable=1),
            *(pod(dns, n, node=names[n]) for n in range(2)),
            pod(cart, node=names[2]),
            pdb(cart, healthy=1, desired=1),
        )
    )
