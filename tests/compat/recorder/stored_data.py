"""Runs Usher on a real API server, and writes what it has stored into the given directory.

tests/compat/test_stored_data.py describes the files. snapshots.json has the namespace and the time
of each file that holds one namespace.
"""

import base64
import json
import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from tests.chart.registration import grant
from tests.cli.check.bed import VALUES, Bed, serving
from tests.compat.recorder.holds import Holds, probe_endpoint
from tests.compat.recorder.requests import Requests
from tests.compat.recorder.scene import Scene, read_objects
from tests.compat.recorder.workloads import Workloads
from tests.controller.program import now_timestamp
from tests.controller.rights import CONTROLLER
from tests.e2e.api import MERGE_PATCH
from tests.e2e.cluster import running_cluster
from tests.e2e.waiting import eventually
from tests.fakes.programs import keda
from tests.gate.scene import CONFIGURATIONS, FIRST
from tools.controlplane import Mode
from tools.controlplane.process import ChildProcess
from tools.generate.rendering import NAMESPACE, render

_COMMON_LABELS = ("--common-labels", "cost-center=platform")
_VALUES = VALUES | {"controller": {"annotateHeldNodes": True, "waitProbes": True}}
_ALLOWED_RESPONDERS = {"db.acme.io/*": "1000-49999", "*": "1000-2000"}
_LEASE = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/usher-controller"
_RECORDED_REVIEWS = (
    ("Pod", "responding"),
    ("ResponderPolicy", "job"),
    ("EvictionRequest", "drain"),
)


class _Files:
    def __init__(self, folder):
        self._folder = folder
        self._snapshots = {}

    def write(self, name, text):
        (self._folder / name).write_text(text, encoding="utf-8")

    def write_objects(self, name, objects):
        self.write(name, "".join(f"{json.dumps(each)}\n" for each in objects))

    def write_snapshot(self, name, scene, *cluster_kinds):
        self.write_objects(name, scene.snapshot(*cluster_kinds))
        self._snapshots[name] = {"namespace": scene.namespace, "time": now_timestamp()}
        self.write("snapshots.json", json.dumps(self._snapshots, indent=2) + "\n")


@contextmanager
def _running(cluster, module, *arguments, identity):
    process = ChildProcess(arguments[0], cluster.plane.folder / f"usher-{arguments[0]}.log")
    kubeconfig = ("--kubeconfig", str(cluster.plane.kubeconfig(identity)))
    process.start([sys.executable, "-m", module, *arguments, *kubeconfig], os.environ)
    try:
        yield
    except AssertionError as error:
        error.add_note(f"usher {process.name}, {process.last_words()}")
        raise
    finally:
        process.stop()


@contextmanager
def _controller(cluster, *flags):
    """Run a controller, once it leads and has found the upstream controller absent."""

    def holder():
        return cluster.api("GET", _LEASE).body.get("spec", {}).get("holderIdentity")

    def upstream_state():
        annotations = cluster.api("GET", _LEASE).body["metadata"].get("annotations", {})
        return annotations.get("usher.dev/upstream-controller")

    previous = holder()
    features = ("--surge", "--wait-probes", "--annotate-held-nodes")
    health = ("--health-bind", "127.0.0.1", "--health-port", "0")
    arguments = ("--lease-namespace", NAMESPACE, *features, *health, *_COMMON_LABELS, *flags)
    module = "tests.compat.recorder.local_probes"
    with _running(cluster, module, "controller", *arguments, identity=CONTROLLER):
        eventually(lambda: holder() not in (None, "", previous), "the controller leads")
        eventually(lambda: upstream_state() == "absent", "the upstream probe is unanswered")
        yield


def _usher(cluster, *arguments):
    kubeconfig = ("--kubeconfig", str(cluster.plane.kubeconfig()))
    command = [sys.executable, "-m", "cli.main", *arguments, *kubeconfig]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def _prepare(cluster):
    """Add the chart's permissions, KEDA's CRD and the upstream controller's ClusterRole."""
    crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    assert cluster.api("POST", crds, keda.DEFINITION).ok
    eventually(lambda: cluster.api("GET", f"/apis/{keda.API_VERSION}/scaledobjects").ok, "KEDA")
    role = {"metadata": {"name": "system:controller:evictionrequest-controller"}}
    assert cluster.api("POST", "/apis/rbac.authorization.k8s.io/v1/clusterroles", role).ok
    grant(cluster, _VALUES)
    cluster.plane.start_controller_manager()
    cluster.plane.start_kubelet()


def _issued_secret(cluster):
    """Return the Secret that the certificate agent creates, without its keys."""

    def complete_secrets():
        secrets = read_objects(cluster, "Secret", NAMESPACE)
        return [
            each
            for each in secrets
            if each["data"].get("tls.crt") and each["data"].get("gate-secret")
        ]

    # The agent generates a gate secret only for a configuration that asks for one.
    asking = {"name": "certs", "annotations": {"usher.dev/inject-gate-secret": "true"}}
    assert cluster.api("POST", CONFIGURATIONS, {"metadata": asking}).ok
    names = ("--secret", f"{NAMESPACE}/usher-tls", "--service", f"{NAMESPACE}/usher")
    names += ("--validating", "certs")
    arguments = (*names, "--dir", str(cluster.plane.folder / "certs"), *_COMMON_LABELS)
    with _running(cluster, "cli.main", "certs", "agent", *arguments, identity="admin"):
        (secret,) = eventually(complete_secrets, "the agent writes its Secret")
    data = secret["data"]
    data |= {name: "" for name in data if name.endswith(".key")}
    length = len(base64.b64decode(data["gate-secret"]))
    data["gate-secret"] = base64.b64encode(b"0" * length).decode()
    for name, value in data.items():
        assert b"PRIVATE KEY" not in base64.b64decode(value), f"{name} has a private key"
    return secret


def _failure(cluster):
    """Drain a pod whose Eviction a ResourceQuota forbids."""
    scene = Scene(cluster)
    hard = {"count/evictions.lifecycle.k8s.io": "0"}
    quota = {"metadata": {"name": "objects"}, "spec": {"hard": hard}}
    scene.call("POST", scene.path("resourcequotas"), quota)
    # No quota controller runs.
    scene.patch(
        scene.path("resourcequotas", "objects", "status"), {"status": {"hard": hard, "used": hard}}
    )
    scene.add_node("failing")
    scene.run_pod("failing", "failing", FIRST)
    scene.cordon("failing")
    scene.call_until_denied("failing", "")
    eventually(lambda: "exceeded quota" in str(scene.list("evictionrequests")), "the quota denies")
    return scene


@contextmanager
def _forced(cluster):
    """Run ``usher evict --then-evict`` for a pod with a responder, until only a PDB blocks it."""
    scene = Scene(cluster)
    scene.add_node("forced")
    scene.run_pod("forced", "forced", FIRST, labels={"app": "forced"})
    scene.create_closed_budget("forced", {"app": "forced"})
    flags = ("-n", scene.namespace, "--deadline=1s", "--then-evict", "--force")
    with _running(cluster, "cli.main", "evict", "forced", *flags, identity="admin"):
        eventually(lambda: "then-evict" in str(scene.list("evictionrequests")), "the gate's mark")
        scene.wait_for("evictions", "pod-1-forced", lambda found: "DeadlineExceeded" in str(found))
        yield scene


@contextmanager
def _draining(scene):
    """Run ``usher drain --force`` for the node ``drained``, until its pod's responder is active."""
    arguments = ("drain", scene.real("drained"), "--force")
    with _running(scene.cluster, "cli.main", *arguments, identity="admin"):
        scene.wait_for("evictions", "pod-1-drained", lambda found: "Active" in str(found))
        yield


def _published_settings(cluster):
    """Return the main webhook configuration, once it has a table of allowed responders."""
    values = _VALUES | {
        "enforce": {"allowed-responders": "deny"},
        "webhook": {"allowedResponders": _ALLOWED_RESPONDERS},
    }
    metadata = render(values).one("ValidatingWebhookConfiguration", "usher")["metadata"]
    change = {"metadata": {"annotations": metadata["annotations"]}}
    answer = cluster.api("PATCH", f"{CONFIGURATIONS}/usher", change, content_type=MERGE_PATCH)
    assert answer.ok, answer.message
    del answer.body["metadata"]["managedFields"]
    for webhook in answer.body["webhooks"]:
        del webhook["clientConfig"]["caBundle"]
    return answer.body


def _export(cluster):
    """Export two open requests. One waits for a responder, and the other for a PDB."""
    scene = Scene(cluster)
    scene.add_node("a")
    db = scene.run_pod("db", "a", FIRST)
    web = scene.run_pod("web", "a", labels={"app": "web"})
    scene.create_closed_budget("web", {"app": "web"})
    metadata = {"labels": {"team": "a"}, "annotations": {"note": "kernel upgrade"}}
    for name, pod in (("db", db), ("web", web)):
        scene.request(pod, name)
        scene.patch(scene.path("evictionrequests", name), {"metadata": metadata})
    scene.wait_for("evictions", "pod-1-db", lambda found: "Active" in str(found))
    scene.wait_for("evictions", "pod-1-web", lambda found: "Cannot evict pod" in str(found))
    return _usher(cluster, "export", "-n", scene.namespace, "-")


def _lease(cluster):
    (lease,) = read_objects(cluster, "Lease", NAMESPACE)
    suffix = lease["spec"]["holderIdentity"].rpartition("_")[2]
    lease["spec"]["holderIdentity"] = f"usher_{suffix}"  # in place of the machine's name
    return lease


def _paused_objects(cluster):
    """Pause the controller, and return the objects that belong to no single pod."""

    def replaced_probes():
        probes = read_objects(cluster, "EvictionRequest", NAMESPACE, managed_fields=True)
        return [each for each in probes if each["metadata"].get("annotations")]

    objects = eventually(replaced_probes, "the unanswered upstream probe is replaced")
    lease_name = f"{NAMESPACE}/usher-controller"
    _usher(cluster, "pause", "--lease", lease_name, "--reason", "storage incident")
    objects.append(_lease(cluster))
    config_maps = read_objects(cluster, "ConfigMap", NAMESPACE)
    objects += [each for each in config_maps if each["metadata"]["name"].startswith("usher")]
    for kind in ("ScaledObject", "HorizontalPodAutoscaler"):
        objects += read_objects(cluster, kind, managed_fields=True)
    for kind in ("ResponderPolicy", "ClusterResponderPolicy"):
        objects += read_objects(cluster, kind)
    return objects


def _selected_reviews(recording):
    """Return one line of the webhook's recording for each of a few kinds."""
    lines = {}
    for line in recording.read_text(encoding="utf-8").splitlines(keepends=True):
        request = json.loads(line)["review"]["request"]
        lines.setdefault((request["kind"]["kind"], request.get("name")), line)
    return "".join(lines[each] for each in _RECORDED_REVIEWS)


def _record_scenes(cluster, endpoint, requests, files):
    holds, workloads = Holds(cluster, endpoint), Workloads(cluster)
    secret = _issued_secret(cluster)
    # The next leader has the default timeout, so it keeps the replacement that has timed out.
    with _controller(cluster, "--surge-timeout", "10s"):
        requests.play()
        with _draining(requests):
            files.write_snapshot("requests.jsonl", requests)
        workloads.time_out_surge()
    with _controller(cluster):
        holds.drain()
        files.write_snapshot("holds.jsonl", holds, "ClusterResponderPolicy")
        workloads.drain()
        files.write_snapshot("workloads.jsonl", workloads, "PersistentVolume")
        files.write_snapshot("failure.jsonl", _failure(cluster))
        with _forced(cluster) as scene:
            files.write_snapshot("forced.jsonl", scene)
        files.write("export.jsonl", _export(cluster))
        objects = [*_paused_objects(cluster), secret, _published_settings(cluster)]
        files.write_objects("objects.jsonl", objects)


def record(folder):
    files = _Files(folder)
    with running_cluster(Mode.CRD_1_30, workloads=True) as cluster, probe_endpoint() as endpoint:
        _prepare(cluster)
        requests = Requests(cluster)
        recording = cluster.plane.folder / "recording.jsonl"
        flags = ("--gate-mutating", "--wait-probes", "--record", str(recording), *_COMMON_LABELS)
        with serving(cluster, cluster.plane.folder / "usher", *flags, wait_limit="24h") as webhook:
            Bed(cluster, webhook)  # registers the webhook
            _record_scenes(cluster, endpoint, requests, files)
            files.write("recording.jsonl", _selected_reviews(recording))


if __name__ == "__main__":
    record(Path(sys.argv[1]))
