"""Updates of a workload whose pod template has responders."""

import copy

from rules.model.decode import KIND_SCHEMAS
from tests.builders.policy_manifests import FAILOVER

RESERVED = [FAILOVER | {"priority": 500}]
DENIED_PODS = "new pods from this template will be denied"
KINDS = [kind for (_, _, kind), schema in KIND_SCHEMAS.items() if schema.root]


def schema_of(workload):
    group, _, version = workload["apiVersion"].rpartition("/")
    return KIND_SCHEMAS[group, version, workload["kind"]]


def template_of(workload):
    found = workload
    for step in schema_of(workload).pod_template_path:
        found = found[step]
    return found


def with_new_image(workload):
    changed = copy.deepcopy(workload)
    template_of(changed)["spec"]["containers"][0]["image"] = "new"
    return changed
