"""Objects for the drain forecast, beyond those of ``tools.generate.check_scene``."""

from msgspec import structs

from cli.forecast.objects.storage import PersistentVolume
from cluster.installation.registration.webhooks import Webhook
from drain.objects.workload import Workload
from rules.model.api import Condition
from rules.model.decode import decode_model
from tools.generate.check_scene import node

OPERATOR = {"apiVersion": "acme.io/v1", "kind": "App", "name": "web", "controller": True}
"""The owner reference of an object that an operator manages."""


def with_status(one, **status):
    return structs.replace(one, status=structs.replace(one.status, **status))


def unschedulable(one, message="0/2 nodes are available"):
    condition = Condition(type="PodScheduled", reason="Unschedulable", message=message)
    one = structs.replace(one, spec=structs.replace(one.spec, node_name=""))
    return with_status(one, phase="Pending", conditions=(condition,))


def with_counts(budget, **counts):
    return structs.replace(budget, status=structs.replace(budget.status, **counts))


def unready(one):
    return with_status(one, conditions=())


def with_unready_pod(budget):
    status = budget.status
    healthy, allowed = status.current_healthy - 1, max(status.disruptions_allowed - 1, 0)
    return with_counts(budget, current_healthy=healthy, disruptions_allowed=allowed)


def pod_webhook(**fields):
    rule = {"operations": ["CREATE"], "apiGroups": [""], "resources": ["pods"]}
    service = {"service": {"namespace": "shop", "name": "guard"}}
    document = {"name": "guard.acme.io", "failurePolicy": "Fail", "rules": [rule]}
    return decode_model(Webhook, document | {"clientConfig": service} | fields)


def deployment(status=None, **spec):
    document = {"metadata": {"name": "web", "namespace": "shop"}, "spec": spec}
    return {"deployments": [decode_model(Workload, document | {"status": status or {}})]}


def disk(mode, **source):
    return {"volumes": {("shop", "data"): PersistentVolume(spec={"accessModes": [mode], **source})}}


def sized(name, cpu="4", labels=None, allocatable=None, **spec):
    found = node(name, labels, **spec)
    resources = {"cpu": cpu, "memory": "16Gi", "pods": "110"} | (allocatable or {})
    return structs.replace(found, status=structs.replace(found.status, allocatable=resources))


def needs(cpu="1", more=None, **spec):
    amounts = {"cpu": cpu} | (more or {})
    return {"containers": [{"resources": {"requests": amounts, "limits": amounts}}], **spec}
