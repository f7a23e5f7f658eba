"""Failures of nodes. Each has its own zone and namespace, so that they can happen at once."""

import json
import time
from typing import NamedTuple

from rules.model.api import RESPONDERS_ANNOTATION
from tests.e2e.waiting import eventually
from tests.node_failures.guide import DEFAULT_SECONDS, LEAD_SECONDS, TOLERATIONS
from tests.node_failures.kubelets import is_ready
from tests.node_failures.responder import LIVE

_USERS_TAINT = "acme.io/maintenance"
_RESPONDERS = {
    "none": None,
    "pdb": None,
    "policy": None,
    "live-responder": LIVE,
    "live-responder-and-pdb": LIVE,
    "dead-responder": "db.acme.io/sidecar",
}
"""Each kind of protection, with its responder."""


class Outcome(NamedTuple):
    """What became of a workload's first pod, in seconds since the failure. None means never."""

    deleted: float | None
    replaced: float | None
    responder_finished: float | None


class Scene:
    def __init__(self, site, name):
        self.site = site
        self.name = name
        self.node = f"{name}-first"
        self._failure_times = {}
        """By workload, when its toleration started."""
        site.cluster.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})

    def deploy(self, age="old", kind="deployments"):
        """Start a workload with one pod for each kind of protection, and return their names."""
        apps = [f"{age}-{protection}" for protection in _RESPONDERS]
        for app, protection in zip(apps, _RESPONDERS, strict=True):
            selector = {"selector": {"matchLabels": {"app": app}}}
            self._create("apps", kind, app, selector | {"template": self._pod(app, protection)})
            if "pdb" in protection:
                self._create("policy", "poddisruptionbudgets", app, selector | {"minAvailable": 1})
        eventually(lambda: all(map(self._started_pods, apps)), f"the pods of {self.name} run")
        return apps

    def _create(self, group, resource, name, spec):
        path = f"/apis/{group}/v1/namespaces/{self.name}/{resource}"
        self.site.cluster.call("POST", path, {"metadata": {"name": name}, "spec": spec})

    def _pod(self, app, protection):
        metadata = {"labels": {"app": app, "protection": protection}}
        tolerations, seconds = [], DEFAULT_SECONDS
        if responder := _RESPONDERS[protection]:
            listed = [{"name": responder, "priority": 10000}]
            metadata["annotations"] = {RESPONDERS_ANNOTATION: json.dumps(listed)}
            tolerations, seconds = TOLERATIONS, DEFAULT_SECONDS + LEAD_SECONDS
        users = {"key": _USERS_TAINT, "effect": "NoExecute", "tolerationSeconds": seconds}
        spec = {
            "containers": [{"name": "app", "image": "app"}],
            "nodeSelector": {"topology.kubernetes.io/zone": self.name},
            "tolerations": [*tolerations, users],
        }
        return {"metadata": metadata, "spec": spec}

    def _started_pods(self, app):
        return [each for each in self.site.kubelets.lives(self.name, app) if each.ready]

    def open_spare_node(self):
        self.site.set_cordon(f"{self.name}-spare", is_cordoned=False)

    def cut_off(self, *nodes):
        """Stop the nodes' Leases, and wait until Kubernetes has noticed."""
        self.site.kubelets.stopped.update(nodes)
        eventually(lambda: not any(map(is_ready, map(self.site.node, nodes))), f"{nodes} fail")

    def reconnect(self, *nodes):
        self.site.kubelets.stopped.difference_update(nodes)
        eventually(lambda: all(map(is_ready, map(self.site.node, nodes))), f"{nodes} are ready")

    def fail_node(self):
        """Cut off the pods' node, and wait until Kubernetes has tainted it."""
        self.open_spare_node()
        self.cut_off(self.node)
        eventually(lambda: "NoExecute" in str(self.site.node(self.node)["spec"]), "the taint")

    def start_timing(self, apps):
        self._failure_times |= dict.fromkeys(apps, time.time())

    def await_replacements(self):
        """Give up well after the longest toleration. The outcomes then show what is missing."""
        limit = time.time() + 2 * DEFAULT_SECONDS + LEAD_SECONDS
        while time.time() < limit and any(
            each.replaced is None for each in self.outcomes().values()
        ):
            time.sleep(1)

    def outcomes(self):
        return {f"{self.name}/{app}": self._outcome(app) for app in self._failure_times}

    def _outcome(self, app):
        first, *later = self._started_pods(app)
        replaced = later[0].ready if later else None
        times = (first.deleted, replaced, self.site.responder_finished(first.uid))
        start = self._failure_times[app]
        return Outcome(*(None if each is None else round(each - start, 1) for each in times))


def dead_node(scene):
    apps = scene.deploy()
    scene.fail_node()
    scene.start_timing(apps)
    scene.await_replacements()


def reboot(scene):
    apps = scene.deploy()
    scene.fail_node()
    scene.start_timing(apps)
    time.sleep(DEFAULT_SECONDS / 2)
    scene.reconnect(scene.node)


def partition(scene):
    """Four nodes of five are cut off for longer than a toleration, and return in two steps.

    The empty nodes fail first, because Kubernetes may taint a node before it rates the zone.
    """
    empty = [f"{scene.name}-empty-{number}" for number in range(3)]
    for node in empty:
        scene.site.cluster.plane.add_node(node, zone=scene.name, unschedulable=True)
    scene.reconnect(*empty)
    apps = scene.deploy()
    scene.open_spare_node()
    scene.cut_off(*empty)
    scene.cut_off(scene.node)
    scene.start_timing(apps)
    time.sleep(DEFAULT_SECONDS)
    scene.reconnect(*empty)
    time.sleep(DEFAULT_SECONDS / 2)
    scene.reconnect(scene.node)


def users_taint(scene):
    apps = scene.deploy()
    scene.site.taint(scene.node, f"{_USERS_TAINT}:NoExecute")
    scene.start_timing(apps)
    time.sleep(DEFAULT_SECONDS / 2)
    scene.start_timing(scene.deploy("new"))
    scene.site.set_cordon(scene.node, is_cordoned=True)
    scene.open_spare_node()
    scene.await_replacements()


def out_of_service(scene):
    """A StatefulSet replaces its pod only after Kubernetes has removed it by force."""
    apps = scene.deploy(kind="statefulsets")
    scene.fail_node()
    scene.site.taint(scene.node, "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute")
    scene.start_timing(apps)
    scene.await_replacements()


def own_node(scene):
    """The responder gets its turn only if Kubernetes first replaces Usher's only pod."""
    apps = scene.deploy()
    scene.site.freeze_usher()
    scene.fail_node()
    scene.start_timing(apps)
    scene.await_replacements()
