"""PID 1 of the cluster: starts the control plane and the nodes, then runs the caller's command."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

from tools.binaries import binary_path
from tools.binaries.cache import say
from tools.controlplane import ControlPlane, Mode, ProcessError
from tools.controlplane.identities import SUPERUSER
from tools.controlplane.process import ChildProcess, wait_until
from tools.nodes.layout import CONTROL_PLANE, KUBECONFIG, NODES, STATE, Node, kube_proxy_command
from tools.nodes.shell import isolated, run

_APISERVER: Final = (
    "--bind-address=0.0.0.0",
    f"--advertise-address={CONTROL_PLANE}",
    "--endpoint-reconciler-type=lease",
    "--enable-aggregator-routing=false",  # reach webhooks through kube-proxy
    "--kubelet-preferred-address-types=InternalIP",
)
_CONTROLLERS: Final = (
    "--controllers=node-lifecycle-controller",
    "--controllers=persistentvolume-binder-controller",
    "--controllers=taint-eviction-controller",
)
_ADMIN_KUBECONFIG: Final = STATE / "admin.kubeconfig"
"""For the command. As in kind, its user is only bound to ``cluster-admin``."""
_COREFILE: Final = f"""\
. {{
    kubernetes cluster.local {{
        kubeconfig {KUBECONFIG}
    }}
}}
"""


def main(images: Path, cgroup_prefix: str, command: list[str]) -> int:
    say(f"starting Kubernetes 1.30 with {len(NODES)} nodes")
    run(
        "mount -t tmpfs tmpfs /run",
        f"mkdir {STATE}",
        "ip link set lo up",
        "ip link add nodes type bridge",
        f"ip address add {CONTROL_PLANE}/24 dev nodes",
        "ip link set nodes up",
        "ip route add default dev nodes",  # kube-proxy only sees packets that have a route
    )
    tempfile.tempdir = str(STATE)
    plane = ControlPlane(
        Mode.CRD_1_30, workloads=True, real_pods=True, hardened=True, extra_arguments=_APISERVER
    )
    plane.start()
    _write_kubeconfig(plane, SUPERUSER, KUBECONFIG)
    _write_kubeconfig(plane, "admin", _ADMIN_KUBECONFIG)
    (STATE / "Corefile").write_text(_COREFILE)
    processes = [
        *(_start_node(node, images, cgroup_prefix) for node in NODES),
        _start("coredns", [str(binary_path("coredns")), "-conf", f"{STATE}/Corefile"]),
        _start("kube-proxy", [*kube_proxy_command(), f"--hostname-override={NODES[0].name}"]),
    ]
    plane.start_controller_manager(*_CONTROLLERS)
    plane.start_scheduler()
    # Each step gets the full timeout, because a busy machine imports images slowly.
    for image in sorted(images.glob("*.tar")):
        for node in NODES:
            wait_until(node.import_marker(image).exists, *processes)
    for count in range(1, len(NODES) + 1):
        wait_until(lambda count=count: _schedulable_nodes(plane) >= count, *processes)
    environment = dict.fromkeys(("KUBECONFIG", "USHER_TEST_KUBECONFIG"), str(_ADMIN_KUBECONFIG))
    folders = (str(binary_path(name).parent) for name in ("kubectl-1.30", "helm"))
    environment["PATH"] = ":".join((*folders, os.environ["PATH"]))
    status = subprocess.call(command, env=os.environ | environment)
    for process in processes:
        process.ensure_alive()
    return status


def _write_kubeconfig(plane: ControlPlane, identity: str, path: Path) -> None:
    config = json.loads(plane.kubeconfig(identity).read_text())
    config["clusters"][0]["cluster"]["server"] = f"https://{CONTROL_PLANE}:{plane.port}"
    path.touch(mode=0o600)
    path.write_text(json.dumps(config))


def _start_node(node: Node, images: Path, cgroup_prefix: str) -> ChildProcess:
    run(
        f"ip netns add {node.name}",
        f"ip link add {node.name} type veth peer name eth0 netns {node.name}",
        f"ip link set {node.name} master nodes up",
        f"ip route add {node.pod_network} via {node.address}",
    )
    arguments = (str(node.number), images, f"{cgroup_prefix}{node.name}")
    command = isolated("node", *arguments, namespaces=("uts", "ipc"))
    return _start(node.name, ["nsenter", f"--net=/run/netns/{node.name}", *command])


def _start(name: str, command: list[str]) -> ChildProcess:
    process = ChildProcess(name, STATE / f"{name}.log")
    process.start(command, os.environ)
    return process


def _schedulable_nodes(plane: ControlPlane) -> int:
    return sum(
        not node["spec"].get("taints")
        and any((c["type"], c["status"]) == ("Ready", "True") for c in node["status"]["conditions"])
        for node in plane.request("GET", "/api/v1/nodes")[1]["items"]
    )


if __name__ == "__main__":
    try:
        sys.exit(main(Path(sys.argv[1]), sys.argv[2], sys.argv[3:]))
    except (ProcessError, FileNotFoundError) as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
