"""A cluster with the chart's registration, and workloads that each have a node to themselves."""

import base64
import json
from contextlib import closing, contextmanager

import pytest

from cluster.installation.patch_limits import ADMISSION_POLICIES, POLICY_BINDINGS
from cluster.installation.registration.outage_policies import Parameter
from rules.model.api import EVICTOR, RESPONDERS_ANNOTATION
from rules.model.policies import POLICY_API_VERSION, SURGE_RESPONDER, WAIT_RESPONDER
from tests.chart.registration import grant
from tests.controller.program import now_timestamp, reasons, states
from tests.controller.rights import CONTROLLER
from tests.e2e.api import MERGE_PATCH
from tests.e2e.cluster import Cluster
from tests.e2e.usher import Usher
from tests.e2e.waiting import eventually
from tests.gate.scene import Node, controlled, set_ready
from tools.controlplane import ControlPlane, Mode
from tools.generate.rendering import NAMESPACE, render

SECRET = "s3cret" * 6
LABELS = {"app": "web"}
REGISTRATION = "/apis/admissionregistration.k8s.io/v1"
_KINDS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
_POLICY_KINDS = {
    "ValidatingAdmissionPolicy": ADMISSION_POLICIES,
    "ValidatingAdmissionPolicyBinding": POLICY_BINDINGS,
}
VALUES = {
    "registration": {"gate": {"secret": SECRET}, "pods": {"policies": True}},
    "serviceAccount": {"name": CONTROLLER.rpartition(":")[2]},
    "surge": {"enabled": True},
}
_NO_ROLE = {"metadata": {"labels": {"role": None}}}


def _create_outage_policies(cluster):
    """``usher check`` needs them. They do not deny, because tests stop and replace the webhook."""
    rendered = render(VALUES | {"gate": "warn"})
    for each in Parameter:
        for kind, resource in _POLICY_KINDS.items():
            answer = cluster.api("POST", resource.path(""), rendered.one(kind, f"usher{each}"))
            assert answer.code in (201, 409), answer.message


class Bed:
    def __init__(self, cluster, webhook):
        self.cluster = cluster
        self.webhook = webhook
        rendered = render(VALUES | {"webhook": {"url": f"https://localhost:{webhook.port}"}})
        self.configurations = [each for kind in _KINDS for each in rendered.all(kind)]
        bundle = base64.b64encode(webhook.authority.pem_key_pair.certificate).decode()
        for configuration in self.configurations:
            for hook in configuration["webhooks"]:
                hook["clientConfig"]["caBundle"] = bundle
            path = f"{REGISTRATION}/{configuration['kind'].lower()}s"
            cluster.api("DELETE", f"{path}/{configuration['metadata']['name']}")
            assert cluster.api("POST", path, configuration).ok
        _create_outage_policies(cluster)

    def register(self, change=lambda _kind, hook: hook):
        """Replace each of the chart's webhooks by what ``change`` returns. None removes it."""
        for each in self.configurations:
            hooks = list(filter(None, (change(each["kind"], hook) for hook in each["webhooks"])))
            path = f"{REGISTRATION}/{each['kind'].lower()}s/{each['metadata']['name']}"
            answer = self.cluster.api("PATCH", path, {"webhooks": hooks}, content_type=MERGE_PATCH)
            assert answer.ok, answer.message

    def publish(self, *flags):
        """Publish the settings of a webhook that has these further flags."""
        rendered = render(VALUES | {"webhook": {"extraArgs": flags}})
        metadata = rendered.one("ValidatingWebhookConfiguration", "usher")["metadata"]
        path = f"{REGISTRATION}/validatingwebhookconfigurations/usher"
        change = {"metadata": {"annotations": metadata["annotations"]}}
        answer = self.cluster.api("PATCH", path, change, content_type=MERGE_PATCH)
        assert answer.ok, answer.message


@contextmanager
def without_usher(*controller_manager_flags, hardened=False, mode=Mode.CRD_1_30):
    plane = ControlPlane(mode, workloads=True, hardened=hardened)
    with plane, closing(Cluster(plane)) as cluster:
        plane.start_controller_manager(*controller_manager_flags)
        plane.start_scheduler()
        plane.start_kubelet()
        yield cluster


@contextmanager
def installed(cluster, folder, *flags):
    cluster.install_definitions()
    grant(cluster, VALUES)
    with started(cluster, folder, *flags) as bed:
        yield bed


@contextmanager
def started(cluster, folder, *flags, wait_limit="1h"):
    """Run the webhook, and the controller with ``flags``."""
    with serving(cluster, folder / "webhook", "--gate-mutating", wait_limit=wait_limit) as webhook:
        bed = Bed(cluster, webhook)
        flags = ("--surge", "--wait-limit", wait_limit, *flags)
        with controlled(cluster, folder / "controller", *flags):
            yield bed


@contextmanager
def serving(cluster, folder, *flags, authority=None, wait_limit="1h"):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("USHER_GATE_SECRET", SECRET)
        webhook = Usher(
            folder,
            *("--kubeconfig", str(cluster.plane.kubeconfig(CONTROLLER))),
            *("--controllers", CONTROLLER, "--lease", f"{NAMESPACE}/usher-controller"),
            *("--wait-limit", wait_limit, *flags),
            authority=authority,
        )
    try:
        yield webhook
    finally:
        webhook.stop()


def ranked(*names):
    """Responders that take their turns in this order."""
    return [{"name": name, "priority": 9000 - place} for place, name in enumerate(names)]


class Workload(Node):
    """The Deployment ``web``. Its template names the node, so no scheduler is needed."""

    def deploy(self, *responders, replicas=1, annotations=None):
        declared = {RESPONDERS_ANNOTATION: json.dumps(ranked(*responders))} if responders else {}
        template = {
            "metadata": {"labels": LABELS, "annotations": declared | (annotations or {})},
            "spec": {"nodeName": self.name, "containers": [{"name": "c", "image": "c"}]},
        }
        spec = {"replicas": replicas, "selector": {"matchLabels": LABELS}, "template": template}
        self.call("POST", self.path("deployments"), {"metadata": {"name": "web"}, "spec": spec})
        self.wait_for("deployments", "web", lambda d: d["status"].get("readyReplicas") == replicas)
        self.originals = {pod["metadata"]["name"] for pod in self.list("pods")}
        return self

    def budget(self, name="web", labels=LABELS, **spec):
        body = {"metadata": {"name": name}, "spec": {"selector": {"matchLabels": labels}, **spec}}
        self.call("POST", self.path("poddisruptionbudgets"), body)
        self.wait_for("poddisruptionbudgets", name, lambda pdb: pdb["status"]["currentHealthy"])
        return self

    def policy(self, **spec):
        document = {
            "apiVersion": POLICY_API_VERSION,
            "kind": "ResponderPolicy",
            "metadata": {"name": "web"},
            "spec": {"podSelector": {"matchLabels": LABELS}, **spec},
        }
        answer = self.cluster.create(self.namespace, document)
        assert answer.ok, answer.message
        if "responders" in spec:
            eventually(self._gets_responders, "the policy applies to new pods")
        return self

    def _gets_responders(self):
        spec = {"containers": [{"name": "c", "image": "c"}]}
        pod = {"metadata": {"name": "dry-run", "labels": LABELS}, "spec": spec}
        return (
            "annotations"
            in self.call("POST", f"{self.path('pods')}?dryRun=All", pod).body["metadata"]
        )

    def with_primary(self):
        """Put one pod alone under a PDB. Its responder removes the label, as in a switchover."""
        role = {"role": "primary"}
        self.patch(self.path("pods", min(self.originals)), {"metadata": {"labels": role}})
        return self.budget("primary", labels=role, minAvailable=1)

    def remaining(self):
        return self.originals & {pod["metadata"]["name"] for pod in self.list("pods")}

    def respond(self):
        """Let each active responder make its pod unready and complete its turn.

        If the Eviction ends and the pod stays, make the pod ready again.
        """
        pods = {pod["metadata"]["uid"]: pod for pod in self.list("pods")}
        for eviction in self.list("evictions"):
            name, target = eviction["metadata"]["name"], eviction["spec"]["target"]["pod"]
            if reasons(eviction) and self._out_of_service.pop(name, None):
                set_ready(self, target, is_ready=True)
            active = {each for each, state in states(eviction).items() if state == "Active"}
            for responder in active - {EVICTOR, SURGE_RESPONDER, WAIT_RESPONDER}:
                if target["uid"] not in pods:
                    continue
                if "role" in pods[target["uid"]]["metadata"].get("labels", {}):
                    self.patch(self.path("pods", target["name"]), _NO_ROLE)
                self._out_of_service[name] = target
                set_ready(self, target, is_ready=False)
                eventually(self._is_pdb_current, "the PDB counts the unready pod")
                reports = {each["name"]: each for each in eviction["status"]["responders"]}
                reports[responder].setdefault("completionTime", now_timestamp())
                # After a conflict, the next call reports again.
                self.cluster.api("PUT", self.path("evictions", name, "status"), eviction)

    def _is_pdb_current(self):
        """Whether the PDB of the whole workload, if it has one, counts no unready pod."""
        pdb = self.get("poddisruptionbudgets", "web")
        conditions = (c for pod in self.list("pods") for c in pod["status"].get("conditions", ()))
        ready = sum((each["type"], each["status"]) == ("Ready", "True") for each in conditions)
        return pdb is None or pdb["status"]["currentHealthy"] <= ready
