"""A surge whose replacement finds no room until the test opens a node."""

from tests.controller.add_ons.surge.zones import Zones
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.gate.tools import KubectlDrain
from tools.controlplane.fake_kubelet import START_SECONDS

GAVE_UP = "Gave up: "
UNSCHEDULED = "to be scheduled"


class Scene(Zones):
    """Pods start on the node to drain. No other node has room until ``open`` is called."""

    def __init__(self, cluster, folder):
        super().__init__(cluster)
        self.folder = folder
        self.cordon(self.far)

    def start(self, replicas=1, pod=(), **spec):
        self.deploy(replicas=replicas, template=self.template(**dict(pod)), **spec)
        self.before = self.version()

    def start_stuck(self, replicas):
        """Start a Deployment whose first pods are ready, and whose later pods never are."""
        template = self.template()
        template["metadata"]["annotations"][START_SECONDS] = "inf"
        spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}}
        document = {"metadata": {"name": "web"}, "spec": spec | {"template": template}}
        self.call("POST", self.path("deployments"), document)
        eventually(lambda: len(self.on(self.name)) == replicas, "the pods are scheduled")
        for pod in self.on(self.name):
            self.set_ready(pod)

    def fill_host_ports(self):
        """Run a pod with a host port on each of two nodes."""
        template = self.template()
        template["spec"]["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 80}]
        self.open()
        self.deploy(replicas=2, template=template)

    def set_ready(self, pod):
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        self.patch(self.path("pods", pod, "status"), {"status": status})

    def ask_one(self, pod):
        self.cordon(self.name)
        self.request(self.get("pods", pod), f"drain-{pod}")
        return f"pod-1-{pod}"

    def drain(self, tool=KubectlDrain):
        """Start a drain, and return it with the name of the first pod's Eviction."""
        eviction = f"pod-1-{min(self.on(self.name))}"
        drain = tool(self, self.folder)
        eventually(lambda: self.get("evictions", eviction), "the gate has queued the pod")
        return drain, eviction

    def set_pdb(self, **limits):
        spec = {"minAvailable": None, "maxUnavailable": None} | limits
        self.patch(self.path("poddisruptionbudgets", "web"), {"spec": spec})

    def set_busy(self, pod, value):
        self.patch(self.path("pods", pod), {"metadata": {"labels": {"busy": value}}})

    def revert(self, resource, field, manager):
        """Set the field back to 1 if it has changed, as a GitOps tool would."""
        found = self.get(resource, "web")
        if found["spec"][field] != 1:
            path = f"{self.path(resource, 'web')}?fieldManager={manager}"
            self.cluster.api("PATCH", path, {"spec": {field: 1}}, content_type=MERGE_PATCH)

    def has_given_up(self, eviction):
        return GAVE_UP in str(self.eviction(eviction).get("status"))

    def expect_handover(self, eviction, words, replicas=1):
        assert words in self.wait_for_message(eviction, GAVE_UP)
        self.wait_until_drained([eviction])
        eventually(lambda: self.nothing_is_left() and self.replicas() == replicas, "it is undone")

    def expect_replacement(self, eviction, replicas=1):
        self.wait_until_drained([eviction])
        self.wait_until_settled(replicas)
        assert not self.has_given_up(eviction)
