"""Saves and restores a namespace as Velero does by default. Source: its pkg/restore/restore.go."""

import copy
import shlex
from itertools import pairwise

from tests.e2e.api import MERGE_PATCH
from tests.examples.shell import blocks, page

_FIRST = ("serviceaccounts", "secrets", "configmaps", "pods", "replicasets.apps", "services")
"""The order of restoring. Other resources follow in alphabetical order."""
_NEVER_RESTORED = {"events", "events.events.k8s.io"}
_DROPPED_METADATA = (
    "generateName",
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "ownerReferences",
)


def commands_of_the_manual():
    """Return the flags of each restore, with their comma-separated values."""
    commands = (b for b in blocks(page("backup.md"), "sh") if "velero restore" in b)
    return [
        {flag: set(value.split(",")) for flag, value in pairwise(words) if flag.startswith("--")}
        for words in map(shlex.split, commands)
    ]


def resources_excluded_by_the_manual():
    (flags,) = (each for each in commands_of_the_manual() if "--include-namespaces" in each)
    return flags["--exclude-resources"]


def selects(flags, resource, namespace=""):
    """Whether a restore takes an object. Source: ``getOrderedResourceCollection`` of 1.18.1."""

    def passes(kind, name):
        is_excluded = name in flags.get(f"--exclude-{kind}", ())
        return name in flags.get(f"--include-{kind}", {name}) and not is_excluded

    has_filter = flags.keys() & {"--include-namespaces", "--exclude-namespaces"}
    is_in_scope = passes("namespaces", namespace) if namespace else not has_filter
    return is_in_scope and passes("resources", resource)


def back_up(cluster, namespace):
    """Return the objects of every resource that discovery lists, by the resource's full name."""
    groups = cluster.api("GET", "/apis").body["groups"]
    prefixes = {
        each["name"]: f"/apis/{each['preferredVersion']['groupVersion']}" for each in groups
    }
    backup = {}
    for group, prefix in ({"": "/api/v1"} | prefixes).items():
        discovery = cluster.api("GET", prefix).body
        for resource in discovery["resources"]:
            if not (resource["namespaced"] and {"list", "create"} <= set(resource["verbs"])):
                continue
            path = f"{prefix}/namespaces/{namespace}/{resource['name']}"
            items = cluster.api("GET", path).body["items"]
            kind = {"apiVersion": discovery["groupVersion"], "kind": resource["kind"]}
            saved = [each | kind for each in items if "deletionTimestamp" not in each["metadata"]]
            backup[f"{resource['name']}.{group}".rstrip(".")] = (path, saved)
    return backup


def restore(cluster, backup, excluded, *, update=False):
    """Create the objects that do not exist. Return the API server's errors, by resource.

    ``update`` writes the saved fields to existing objects, like ``--existing-resource-policy
    update``. Velero also removes other fields, and only warns if that fails.
    """
    errors = {}
    for resource in (*_FIRST, *sorted(backup.keys() - set(_FIRST))):
        if resource in _NEVER_RESTORED or resource in excluded:
            continue
        path, objects = backup[resource]
        for saved in objects:
            is_finished = saved.get("status", {}).get("phase") in ("Succeeded", "Failed")
            if resource == "pods" and is_finished:
                continue
            existing = f"{path}/{saved['metadata']['name']}"
            if cluster.api("GET", existing).ok:
                if update:
                    cluster.api("PATCH", existing, _prepared(saved), content_type=MERGE_PATCH)
                continue
            answer = cluster.api("POST", path, _prepared(saved))
            if not answer.ok and answer.code != 409:
                errors[resource] = answer.message
    return errors


def _prepared(saved):
    document = copy.deepcopy(saved)
    document.pop("status", None)
    for field in _DROPPED_METADATA:
        document["metadata"].pop(field, None)
    document["metadata"].setdefault("labels", {})["velero.io/restore-name"] = "restore"
    if document["kind"] == "Pod":
        document["spec"].pop("nodeName", None)
        document["spec"].pop("priority", None)
    return document
