"""An ordinary object of each kind that a tenant can store, and the objects that make Usher use it.

The sweep derives its cases from these. A sample needs only the fields that no model describes, and
those that the API server requires beside them.
"""

import json
from collections.abc import Callable
from typing import NamedTuple
from uuid import NAMESPACE_DNS, uuid5

from tests.fakes.gate_cluster import FAILOVER
from tests.tenant_sweep.storage import timestamp
from webhook.review import resource_plural

NODE = "node-0"
FAILED_NODE = "failed"
_LIFECYCLE, _USHER = "lifecycle.k8s.io/v1alpha1", "usher.dev/v1alpha1"
_PAST = timestamp(900)
_EVICTOR = "imperative-eviction.k8s.io/evictor"
_REQUESTER = "example.com/upgrade"
_RESPONDERS = {"usher.dev/eviction-responders": json.dumps([{"name": FAILOVER, "priority": 9000}])}
_OWNER_VERSIONS = {"Rollout": "argoproj.io/v1alpha1", "ScaledObject": "keda.sh/v1alpha1"}


def resource_of(document):
    return resource_plural(document["kind"])


def uid_of(namespace, kind, name):
    return str(uuid5(NAMESPACE_DNS, f"{namespace}/{kind}/{name}"))


def new_object(api_version, kind, namespace, name, metadata=(), **parts):
    identity = {"name": name, "uid": uid_of(namespace, kind, name)}
    if namespace:
        identity["namespace"] = namespace
    system = {"creationTimestamp": _PAST, "generation": 1}
    metadata = identity | system | dict(metadata)
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **parts}


def renamed(document, name):
    metadata = document["metadata"]
    identity = {"name": name, "uid": uid_of(metadata["namespace"], document["kind"], name)}
    return document | {"metadata": metadata | identity}


def _owned_by(namespace, kind, name):
    owner = {
        "apiVersion": _OWNER_VERSIONS.get(kind, "apps/v1"),
        "kind": kind,
        "name": name,
        "uid": uid_of(namespace, kind, name),
        "controller": True,
    }
    return {"ownerReferences": [owner]}


def _condition(type_, status, reason):
    return {"type": type_, "status": status, "reason": reason, "lastTransitionTime": _PAST}


def _selector(app):
    return {"matchLabels": {"app": app}}


def _expression(key):
    return {"matchExpressions": [{"key": key, "operator": "NotIn", "values": ["other"]}]}


def _template(app, **spec):
    spec = {"containers": [{"name": "c", "image": "c"}]} | spec
    return {"metadata": {"labels": {"app": app}, "annotations": _RESPONDERS}, "spec": spec}


def pod(namespace, name, app, metadata=(), **spec):
    status = {
        "phase": "Running",
        "podIP": "192.0.2.1",
        "conditions": [_condition("Ready", "True", "Started")],
    }
    metadata = {"labels": {"app": app}} | _owned_by(namespace, "StatefulSet", app) | dict(metadata)
    spec = _template(app, nodeName=NODE, restartPolicy="Always", **spec)["spec"]
    return new_object("v1", "Pod", namespace, name, metadata, spec=spec, status=status)


def pod_with_responder(namespace, name="db-0"):
    return pod(namespace, name, "db", {"annotations": _RESPONDERS})


def on_failed_node(document):
    """Move a pod from the drained node. Any other object stays as it is."""
    if document.get("spec", {}).get("nodeName") != NODE:
        return document
    return document | {"spec": document["spec"] | {"nodeName": FAILED_NODE}}


def _detailed_pod(namespace, _number=0):
    quantities = {"cpu": "1", "memory": "1Gi"}
    container = {
        "name": "c",
        "image": "c",
        "ports": [{"name": "http", "containerPort": 80, "protocol": "TCP"}],
        "resources": {"requests": quantities, "limits": {"ephemeral-storage": "1Gi"}},
    }
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": _selector("db")}
    terms = {"nodeSelectorTerms": [_expression("pool")]}
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    spread = term | {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    document = pod(
        namespace,
        "db-0",
        "db",
        {"annotations": _RESPONDERS},
        containers=[container],
        initContainers=[{"name": "init", "image": "c"}],
        volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
        affinity={"nodeAffinity": {required: terms}, "podAntiAffinity": {required: [term]}},
        tolerations=[{"key": "k", "value": "v", "effect": "NoExecute", "tolerationSeconds": 5}],
        topologySpreadConstraints=[spread],
    )
    return document | {"status": document["status"] | {"containerStatuses": [{"name": "c"}]}}


def _replica(namespace, _number=0):
    labels = {"labels": {"app": "web", "pod-template-hash": "a"}}
    return pod(namespace, "web-a-0", "web", labels | _owned_by(namespace, "ReplicaSet", "web-a"))


def policy(namespace, name, selector, **wait):
    spec = {"podSelector": selector, "wait": {"atMost": "24h"} | wait}
    return new_object(_USHER, "ResponderPolicy", namespace, name, spec=spec)


def _keep_available(namespace, _number=0):
    return policy(namespace, "available", {}, keepAvailable=True)


def _hold_all(namespace):
    return policy(namespace, "all", {}, minAge="24h")


def _detailed_policy(namespace, number=0):
    """The windows of several policies are staggered."""
    hour, minute = divmod(number * 173 % 1440, 60)
    window = {"from": f"{hour:02}:{minute:02}", "for": "1h", "timeZone": "Europe/Berlin"}
    selector = _selector("db") | _expression("tier")
    document = policy(namespace, "waits", selector, windows=[window], minAge="1m")
    document["spec"]["responders"] = [{"name": FAILOVER, "priority": 9000}]
    return document | {"status": {"conditions": [_condition("Effective", "True", "Applied")]}}


def _probing_policy(namespace, _number=0):
    until = {"httpGet": {"port": 80, "path": "/idle"}}
    return policy(namespace, "probe", _selector("db"), until=until)


def _target(namespace, name="db-0"):
    return {"pod": {"name": name, "uid": uid_of(namespace, "Pod", name)}}


def request(namespace, pod_name="db-0"):
    spec = {"target": _target(namespace, pod_name), "requester": _REQUESTER, "intent": "Eviction"}
    return new_object(_LIFECYCLE, "EvictionRequest", namespace, f"evict-{pod_name}", spec=spec)


def _open_request(namespace, number=0):
    document = request(namespace)
    document["spec"]["requester"] = f"{_REQUESTER}-{number}"
    return document


def _finished_request(namespace, _number=0):
    conditions = [_condition("TargetEvicted", "True", "PodDeleted")]
    return request(namespace) | {"status": {"observedGeneration": 1, "conditions": conditions}}


def _eviction(namespace, state, intent, conditions):
    status = {
        "observedGeneration": 1,
        "conditions": conditions,
        "requesters": [{"name": _REQUESTER, "intent": intent}],
        "targetResponders": [
            {"name": FAILOVER, "priority": 9000, "state": state},
            {"name": _EVICTOR, "priority": 100, "state": "Inactive"},
        ],
        "responders": [{"name": FAILOVER, "startTime": _PAST}, {"name": _EVICTOR}],
    }
    labels, spec = {"labels": {FAILOVER: "responder"}}, {"target": _target(namespace)}
    return new_object(
        _LIFECYCLE, "Eviction", namespace, "pod-1-db-0", labels, spec=spec, status=status
    )


def _open_eviction(namespace, _number=0):
    conditions = [_condition("TargetEvicted", "False", "AwaitingEviction")]
    return _eviction(namespace, "Active", "Eviction", conditions)


def _canceled_eviction(namespace, _number=0):
    conditions = [_condition("Failed", "True", "CanceledDueToNoRequesters")]
    return _eviction(namespace, "Canceled", "Withdrawn", conditions)


def _hold(namespace, _number=0):
    clocks = {"startTime": _PAST, "policies": [{"policy": "available", "startTime": _PAST}]}
    status = {
        "phase": "Waiting",
        "lastCallTime": timestamp(),
        "callers": {"jane": timestamp()},
        "clocks": clocks,
    }
    spec = _target(namespace) | {"node": NODE}
    return new_object(
        _USHER, "EvictionHold", namespace, spec["pod"]["uid"], spec=spec, status=status
    )


def _pdb(namespace, _number=0):
    spec = {"selector": _selector("db") | _expression("tier"), "maxUnavailable": 1}
    status = {
        "observedGeneration": 1,
        "disruptionsAllowed": 0,
        "currentHealthy": 1,
        "desiredHealthy": 1,
        "expectedPods": 1,
        "disruptedPods": {"db-1": _PAST},
    }
    return new_object("policy/v1", "PodDisruptionBudget", namespace, "db", spec=spec, status=status)


def _workload(kind, name, app):
    def build(namespace, _number=0):
        spec = {"selector": _selector(app), "template": _template(app)}
        if kind != "DaemonSet":
            spec["replicas"] = 1
        metadata = _owned_by(namespace, "Deployment", app) if kind == "ReplicaSet" else {}
        document = new_object("apps/v1", kind, namespace, name, metadata, spec=spec)
        if kind == "Deployment":
            document["status"] = {"observedGeneration": 1, "replicas": 1, "updatedReplicas": 1}
        return document

    return build


def _plain(api_version, kind, name, metadata=(), **parts):
    return lambda namespace, _number=0: new_object(
        api_version, kind, namespace, name, metadata, **parts
    )


def _autoscaler(namespace, _number=0):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"scaleTargetRef": target, "minReplicas": 1, "maxReplicas": 3}
    return new_object("autoscaling/v2", "HorizontalPodAutoscaler", namespace, "web", spec=spec)


def _keda_autoscaler(namespace, _number=0):
    document = _autoscaler(namespace)
    document["metadata"] |= _owned_by(namespace, "ScaledObject", "web")
    return document


def _event(namespace, _number=0):
    involved = {"kind": "Pod", "namespace": namespace} | _target(namespace)["pod"]
    return new_object(
        "v1",
        "Event",
        namespace,
        "db-0.1",
        involvedObject=involved,
        reason="EvictionGateError",
        message='admission webhook "rules.example.com" denied the request',
        lastTimestamp=_PAST,
    )


def _release_pod(revision):
    def build(namespace, _number=0):
        labels = {"labels": {"app": "shop", "rollouts-pod-template-hash": revision}}
        owner = _owned_by(namespace, "ReplicaSet", f"shop-{revision}")
        return pod(namespace, f"shop-{revision}-0", "shop", labels | owner)

    return build


class Sample(NamedTuple):
    build: Callable
    """Takes a namespace, and a number that makes one of many objects differ from the others."""
    needs: tuple[Callable, ...] = ()
    """Builders of the other objects in its namespace. A drain calls for the pods."""


_deployment = _workload("Deployment", "web", "web")
_replica_set = _workload("ReplicaSet", "web-a", "web")
_DATABASE = (pod_with_responder,)
_SURGE = (_replica, _keep_available)
_JOB = {"template": _template("job", restartPolicy="Never")}
_QUOTA = {"pods": "1", "requests.cpu": "1", "count/evictionholds.usher.dev": "1"}
_LEASE = {
    "holderIdentity": "tenant",
    "leaseDurationSeconds": 3600,
    "acquireTime": timestamp().replace("Z", ".000000Z"),
    "renewTime": timestamp().replace("Z", ".000000Z"),
    "leaseTransitions": 1,
}
_SETTINGS = {"annotations": {"usher.dev/surge": "false"}}
_CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
_AUTOSCALER_STATUS = {"status": "time: 2026-07-01 12:18:00 +0000 UTC\nnodeGroups: [{name: a}]"}

SAMPLES = {
    "pod": Sample(_detailed_pod, (_keep_available,)),
    "replica": Sample(_replica, (_keep_available, _replica_set, _deployment)),
    "policy": Sample(_detailed_policy, _DATABASE),
    "probing-policy": Sample(_probing_policy, (_detailed_pod,)),
    "open-request": Sample(_open_request, _DATABASE),
    "finished-request": Sample(_finished_request),
    "open-eviction": Sample(_open_eviction, (*_DATABASE, request)),
    "canceled-eviction": Sample(_canceled_eviction, _DATABASE),
    "hold": Sample(_hold, (*_DATABASE, _keep_available)),
    "pdb": Sample(_pdb, _DATABASE),
    "deployment": Sample(_deployment, (*_SURGE, _replica_set)),
    "replica-set": Sample(_replica_set, (*_SURGE, _deployment)),
    "autoscaler": Sample(_autoscaler, (*_SURGE, _replica_set, _deployment)),
    "scaled-object": Sample(
        _plain("keda.sh/v1alpha1", "ScaledObject", "web", spec={"minReplicaCount": 1}),
        (*_SURGE, _replica_set, _deployment, _keda_autoscaler),
    ),
    "rollout": Sample(
        _plain("argoproj.io/v1alpha1", "Rollout", "shop"),
        (_release_pod("a"), _release_pod("b"), _hold_all),
    ),
    "stateful-set": Sample(_workload("StatefulSet", "db", "db"), (*_DATABASE, _pdb)),
    "daemon-set": Sample(_workload("DaemonSet", "agent", "agent")),
    "job": Sample(_plain("batch/v1", "Job", "job", spec=_JOB)),
    "cron-job": Sample(
        _plain(
            "batch/v1", "CronJob", "job", spec={"schedule": "@daily", "jobTemplate": {"spec": _JOB}}
        )
    ),
    "replication-controller": Sample(
        _plain("v1", "ReplicationController", "old", spec={"template": _template("old")})
    ),
    "pod-template": Sample(_plain("v1", "PodTemplate", "job", template=_template("job"))),
    "claim": Sample(_plain("v1", "PersistentVolumeClaim", "data", spec=_CLAIM), (_detailed_pod,)),
    "service": Sample(
        _plain("v1", "Service", "db", spec={"selector": {"app": "db"}, "ports": [{"port": 80}]}),
        _DATABASE,
    ),
    "endpoint-slice": Sample(
        _plain("discovery.k8s.io/v1", "EndpointSlice", "db", addressType="IPv4", endpoints=[])
    ),
    "quota": Sample(
        _plain("v1", "ResourceQuota", "all", status={"hard": _QUOTA, "used": _QUOTA}),
        (*_SURGE, _replica_set, _deployment),
    ),
    "event": Sample(_event, _DATABASE),
    "lease": Sample(
        _plain("coordination.k8s.io/v1", "Lease", "usher-controller", _SETTINGS, spec=_LEASE)
    ),
    "config-map": Sample(
        _plain("v1", "ConfigMap", "cluster-autoscaler-status", data=_AUTOSCALER_STATUS)
    ),
}
