"""Manifests for workloads that run the programs of ``tests/nodes/apps.py``."""

import json

from rules.model.api import RESPONDERS_ANNOTATION
from tools.nodes.images import RESPONDER

PROBE = {"httpGet": {"port": "admin"}, "periodSeconds": 2, "timeoutSeconds": 10}
JOBS = {"matchExpressions": [{"key": "batch.kubernetes.io/job-name", "operator": "Exists"}]}


def _object(version, kind, name, spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def template(name, *arguments, labels=None, responder=None, container=None, **spec):
    """A pod template with the label ``app: NAME``. The arguments go to ``apps.py``."""
    responders = json.dumps([{"name": responder, "priority": 10000}])
    container = {
        "name": "app",
        "image": RESPONDER,  # for its Python
        "command": ["python", "/apps/apps.py", *arguments],
        "ports": [{"name": "admin", "containerPort": 8080}],
        "readinessProbe": PROBE,
        "volumeMounts": [{"name": "apps", "mountPath": "/apps"}],
    } | (container or {})
    volumes = [{"name": "apps", "configMap": {"name": "apps"}}]
    return {
        "metadata": {
            "labels": {"app": name} | (labels or {}),
            "annotations": {RESPONDERS_ANNOTATION: responders} if responder else {},
        },
        "spec": {"containers": [container], "volumes": volumes} | spec,
    }


def pod(name, *arguments, **options):
    made = template(name, *arguments, **options)
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        **made,
        "metadata": made["metadata"] | {"name": name},
    }


def workload(kind, name, *arguments, replicas=1, **options):
    """A Deployment or a StatefulSet."""
    spec = {
        "replicas": replicas,
        "selector": {"matchLabels": {"app": name}},
        "template": template(name, *arguments, **options),
    }
    if kind == "StatefulSet":
        spec |= {"serviceName": name, "podManagementPolicy": "Parallel"}
    return _object("apps/v1", kind, name, spec)


def job(name, **options):
    """A Job that runs until it is called at /finish, and fails if it is evicted first."""
    made = template(name, "Server", restartPolicy="Never", **options)
    return _object("batch/v1", "Job", name, {"backoffLimit": 0, "template": made})


def service(name):
    return _object("v1", "Service", name, {"selector": {"app": name}, "ports": [{"port": 8080}]})


def pdb(name):
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": name}}}
    return _object("policy/v1", "PodDisruptionBudget", name, spec)


def policy(name, selector, **wait):
    spec = {"podSelector": selector, "wait": wait}
    return _object("usher.dev/v1alpha1", "ResponderPolicy", name, spec)
