"""Usher as local processes, with the chart's own arguments, RBAC and admission configuration."""

import base64
import json
from contextlib import ExitStack, contextmanager

from tests.controller.rights import CONTROLLER
from tests.e2e.cluster import running_cluster
from tests.e2e.waiting import eventually
from tools.controlplane import Mode
from tools.controlplane.credentials import Credentials
from tools.controlplane.ports import HOST, free_port
from tools.generate.rendering import NAMESPACE, render
from tools.playground.install import start_module

VALUES = {
    "surge": {"enabled": True},
    "registration": {"pods": {"policies": True}},
    "controller": {"waitProbes": True},
    "serviceAccount": {"name": CONTROLLER.rpartition(":")[2]},
}
_RBAC = ("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding")
_LOCAL_FLAGS = ("--port", "--health-port", "--tls-cert", "--tls-key")


@contextmanager
def installed(values=VALUES):
    """Yield a cluster with the scheduler, Usher and the test's responder."""
    with running_cluster(Mode.CRD_1_30, workloads=True) as cluster, ExitStack() as stack:
        plane, port = cluster.plane, free_port()
        objects = render(values | {"webhook": {"url": f"https://{HOST}:{port}"}}).objects
        plane.kubectl("create", "namespace", NAMESPACE, check=True)
        _create(plane, [each for each in objects if each["kind"] in _RBAC])

        (deployment,) = (each for each in objects if each["kind"] == "Deployment")
        containers = deployment["spec"]["template"]["spec"]["containers"]
        serve, control = (each["args"] for each in containers)
        keys = Credentials.in_folder(plane.folder)
        serve = [
            *_local(serve),
            *(f"--bind={HOST}", f"--port={port}"),
            *(f"--tls-cert={keys.serving_certificate}", f"--tls-key={keys.serving_key}"),
        ]
        control = _local(control[control.index("controller") :])
        start_module(plane, stack, "webhook", CONTROLLER, ["cli.main", *serve])
        start_module(plane, stack, "controller", CONTROLLER, ["tests.upgrade.controller", *control])
        responder = start_module(plane, stack, "responder", "admin", ["tests.upgrade.responder"])
        plane.start_controller_manager()
        plane.start_scheduler()
        plane.start_kubelet()

        configurations = [each for each in objects if "webhooks" in each]
        for hook in (hook for each in configurations for hook in each["webhooks"]):
            hook["clientConfig"]["caBundle"] = base64.b64encode(plane.ca_file.read_bytes()).decode()
            hook["timeoutSeconds"] = 30  # a busy machine must not make the gate fail open
        policies = [e for e in objects if e["kind"].startswith("ValidatingAdmissionPolicy")]
        surge_policy = "/apis/usher.dev/v1alpha1/clusterresponderpolicies"
        eventually(lambda: cluster.api("GET", surge_policy).body["items"], "the controller leads")
        _create(plane, configurations + policies)
        eventually(lambda: "imported" in responder.log.read_text(), "the responder runs")
        yield cluster


def _local(arguments):
    kept = [each for each in arguments if each.partition("=")[0] not in _LOCAL_FLAGS]
    return [*kept, f"--health-bind={HOST}", "--health-port=0"]


def _create(plane, objects):
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
    plane.kubectl("create", "--validate=false", "-f", "-", stdin=text, check=True)
