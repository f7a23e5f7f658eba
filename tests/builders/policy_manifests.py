"""Small policies and workloads for ``usher validate`` and ``usher test``."""

import json
from pathlib import Path

import yaml

from rules.model.api import RESPONDERS_ANNOTATION

FAILOVER = {"name": "db.acme.io/failover", "priority": 10000}
BACKUP = {"name": "db.acme.io/backup", "priority": 9000}
WAIT = "wait.usher.dev/policy"
BUDGET = ("--response-budget=1", "--enforce=response-budget=deny")
API_VERSIONS = {
    **dict.fromkeys(("Pod", "PodTemplate", "ReplicationController"), "v1"),
    **dict.fromkeys(("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet"), "apps/v1"),
    **dict.fromkeys(("Job", "CronJob"), "batch/v1"),
    "Rollout": "argoproj.io/v1alpha1",
}


def labeled(**labels):
    return {"matchLabels": labels}


def requires(key, operator, *values):
    return {"matchExpressions": [{"key": key, "operator": operator, "values": list(values)}]}


def _metadata(name, namespace):
    return {"name": name, "namespace": namespace} if namespace else {"name": name}


def policy(selector, *responders, name="protect", namespace="shop"):
    """Without responders, it has a wait."""
    effect = {"responders": list(responders)} if responders else {"wait": {"atMost": "10m"}}
    return {
        "apiVersion": "usher.dev/v1alpha1",
        "kind": "ResponderPolicy",
        "metadata": _metadata(name, namespace),
        "spec": {"podSelector": selector, **effect},
    }


def cluster_policy(selector, *responders, name="everywhere", namespaces=None):
    found = policy(selector, *responders, name=name, namespace="")
    if namespaces is not None:
        found["spec"]["namespaceSelector"] = namespaces
    return found | {"kind": "ClusterResponderPolicy"}


def namespace(name="shop", **labels):
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}}


def workload(kind="Deployment", *, name="web", namespace="shop", labels=None, own=(), **spec):
    metadata = {"labels": {"app": name} if labels is None else labels}
    if own:
        metadata["annotations"] = {RESPONDERS_ANNOTATION: json.dumps(own)}
    template = {"metadata": metadata, "spec": {"containers": [{"name": "c", "image": "c"}]}}
    found = {"apiVersion": API_VERSIONS[kind], "kind": kind, "metadata": _metadata(name, namespace)}
    if kind == "Pod":
        return found | {"metadata": found["metadata"] | metadata, "spec": template["spec"] | spec}
    if kind == "PodTemplate":
        return found | {"template": template}
    spec["template"] = template
    return found | {"spec": {"jobTemplate": {"spec": spec}} if kind == "CronJob" else spec}


def write(path, *objects):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(yaml.safe_dump_all(objects, sort_keys=False))


def kustomization(folder, *objects, **fields):
    if objects:
        write(f"{folder}/all.yaml", *objects)
    write(f"{folder}/kustomization.yaml", {"resources": ["all.yaml"]} | fields)


def relabeled(app):
    return [{"pairs": {"app": app}, "includeTemplates": True}]
