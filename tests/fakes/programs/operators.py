"""Stand-ins for operators that keep a PDB closed, or deny evictions, until a node is cordoned.

Each one imitates only what its model does on a cordon. The garbage collector leaves their objects
alone, because the API server does not know the kinds of their owners. The stand-in for
CloudNativePG is in tests/fakes/programs/cloudnative_pg.py.
"""

import base64
import itertools
import json
import ssl
import threading
import uuid
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.cli.check.bed import REGISTRATION
from tests.cli.check.pools import is_healthy, is_ready
from tests.e2e.api import MERGE_PATCH
from tools.controlplane.credentials import Credentials
from tools.generate.check_scene import HOSTNAME


def owner(api_version, kind, name):
    uid = str(uuid.uuid4())
    return {"apiVersion": api_version, "kind": kind, "name": name, "uid": uid, "controller": True}


def name_of(pod):
    return pod["metadata"]["name"]


def node_of(pod):
    return pod["spec"].get("nodeName")


class StandIn:
    """Acts only when a test calls ``reconcile``."""

    def __init__(self, pool):
        self.pool = pool

    def create_pod(self, name, labels, controller, **spec):
        metadata = {"name": name, "labels": labels, "ownerReferences": [controller]}
        spec |= {"containers": [{"name": "c", "image": "c"}], "tolerations": [self.pool.taint]}
        self.pool.call("POST", self.pool.path("pods"), {"metadata": metadata, "spec": spec})

    def create_pdb(self, name, labels, controller=None, **spec):
        metadata = {"name": name, "ownerReferences": [controller] if controller else []}
        body = {"metadata": metadata, "spec": spec | {"selector": {"matchLabels": labels}}}
        self.pool.call("POST", self.pool.path("poddisruptionbudgets"), body)

    def delete(self, resource, name):
        answer = self.pool.cluster.api("DELETE", self.pool.path(resource, name))
        assert answer.ok or answer.code == 404, answer.message

    def label(self, pod, **labels):
        path, body = self.pool.path("pods", name_of(pod)), {"metadata": {"labels": labels}}
        return self.pool.cluster.api("PATCH", path, body, content_type=MERGE_PATCH).ok


class Zalando(StandIn):
    """Has a StatefulSet and a PDB without owners. It moves a standby itself, then promotes it.

    Source: ``nodeIsReady`` in pkg/controller/node.go, ``MigrateMasterPod`` in pkg/cluster/pod.go.
    """

    def __init__(self, pool, app, pod=None, readiness_label=None):
        super().__init__(pool)
        self._app, self._readiness_label = app, readiness_label or {}
        pod = {"nodeSelector": self._readiness_label} | (pod or {})
        pool.deploy(app, 2, pod, kind="statefulsets", labels={"application": "spilo"})
        self.label(pool.pods(app)[0], role="primary")
        self.create_pdb(f"postgres-{app}-pdb", {"app": app, "role": "primary"}, minAvailable=1)

    def reconcile(self):
        pods = self.pool.pods(self._app)
        primary = next(pod for pod in pods if pod["metadata"]["labels"].get("role") == "primary")
        node = node_of(primary)
        if not self.pool.is_cordoned(node) or (self._readiness_label and self._has_label(node)):
            return
        for standby in (pod for pod in pods if pod is not primary and is_healthy(pod)):
            if self.pool.is_cordoned(node_of(standby)) or not self._has_label(node_of(standby)):
                self.delete("pods", name_of(standby))
            elif self.label(standby, role="primary"):
                self.label(primary, role="replica")

    def _has_label(self, node):
        labels = self.pool.read_node(node)["metadata"].get("labels", {})
        return self._readiness_label.items() <= labels.items()


class Longhorn(StandIn):
    """Has a pod and a PDB for each node, and deletes the PDB once no volume needs the node.

    Source: ``canDeleteInstanceManagerPDB`` in controller/instance_manager_controller.go.
    """

    def __init__(self, pool):
        super().__init__(pool)
        self.replicas = {}
        """The nodes that have a healthy replica, for each volume."""
        self._guarded = {node: f"instance-manager-{uuid.uuid4().hex}" for node in pool.nodes}
        for node, name in self._guarded.items():
            labels = {"app": "instance-manager", "longhorn.io/node": node}
            controller = owner("longhorn.io/v1beta2", "InstanceManager", name)
            self.create_pod(name, labels, controller, nodeName=node)
            self.create_pdb(name, labels, minAvailable=1)

    def reconcile(self):
        pods = self.pool.pods()
        attached = {node_of(pod) for pod in pods if "persistentVolumeClaim" in str(pod["spec"])}
        for node in filter(self.pool.is_cordoned, self._guarded.keys() - attached):
            others = self._guarded.keys() - {node}
            if all(nodes & others for nodes in self.replicas.values() if node in nodes):
                self.delete("poddisruptionbudgets", self._guarded.pop(node))


class Rook(StandIn):
    """Pins an OSD to each node. While one is down, PDBs that allow 0 guard the other nodes.

    Ceph needs as many nodes as it started with. Its recovery does not lift those PDBs while the OSD
    of a cordoned or deleted node still exists.
    Source: ``reconcilePDBsForOSDs`` in pkg/operator/ceph/disruption/clusterdisruption/osd.go.
    """

    def __init__(self, pool, nodes):
        super().__init__(pool)
        self._owner = owner("ceph.rook.io/v1", "CephCluster", "rook-ceph")
        self._copies, self._numbers = len(nodes), itertools.count()
        self._hosts, self._pdbs, self._draining = {}, set(), None
        self._recovered = set()
        """The OSDs that are down, and whose data Ceph has restored on others."""
        for node in nodes:
            self.add_osd(node)
        self.reconcile()

    def add_osd(self, node):
        name = f"osd-{next(self._numbers)}"
        labels = {"daemon": "osd", "host": node}
        self.pool.deploy(name, 1, {"nodeSelector": {HOSTNAME: node}}, labels=labels)
        self._hosts[name] = node
        return name

    def remove_recovered_osds(self):
        """What an administrator does. By default, Rook removes no OSD."""
        while self._recovered:
            name = self._recovered.pop()
            self.delete("deployments", name)
            del self._hosts[name]

    def reconcile(self):
        running = {pod["metadata"]["labels"]["app"] for pod in self.pool.pods() if is_healthy(pod)}
        down = self._hosts.keys() - running
        down_hosts = {self._hosts[name] for name in down}
        if not down:
            self._draining = None
        elif not down <= self._recovered and self._draining not in down_hosts:
            self._draining = min(down_hosts)
        self._swap_pdbs()
        if len(set(self._hosts.values()) - down_hosts) >= self._copies:
            self._recovered = down

    def _swap_pdbs(self):
        if self._draining:
            hosts = set(self._hosts.values()) - {self._draining}
            wanted = {f"osd-host-{host}": ({"host": host}, 0) for host in hosts}
        else:
            wanted = {"osd": ({"daemon": "osd"}, 1)}
        for name in wanted.keys() - self._pdbs:
            labels, unavailable = wanted[name]
            self.create_pdb(name, labels, self._owner, maxUnavailable=unavailable)
        for name in self._pdbs - wanted.keys():
            self.delete("poddisruptionbudgets", name)
        self._pdbs = set(wanted)


class KubeVirt(StandIn):
    """Denies the eviction of a machine's pod with a webhook, and migrates the machine instead."""

    WEBHOOK = "virt-launcher-eviction-interceptor.kubevirt.io"
    _SOURCE = "virt-launcher-source"

    def __init__(self, pool, node):
        super().__init__(pool)
        self._owner = owner("kubevirt.io/v1", "VirtualMachineInstance", "machine")
        self.was_asked = False
        self.create_pod(self._SOURCE, {"app": "machine"}, self._owner, nodeName=node)

    def reconcile(self):
        pods = self.pool.pods("machine")
        if self.was_asked and list(map(name_of, pods)) == [self._SOURCE]:
            self.create_pod("virt-launcher-target", {"app": "machine"}, self._owner)
        elif len(pods) == 2 and all(map(is_ready, pods)):
            self.delete("pods", self._SOURCE)

    def review(self, request):
        if request["name"] != self._SOURCE:
            return {"uid": request["uid"], "allowed": True}
        self.was_asked = True
        status = {"code": 429, "message": "the machine is migrating"}
        return {"uid": request["uid"], "allowed": False, "status": status}

    @contextmanager
    def serving(self):
        """Serve the webhook on loopback, and register it."""
        plane, review = self.pool.cluster.plane, self.review

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                document = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                document["response"] = review(document.pop("request"))
                body = json.dumps(document).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(body)

        keys, tls = Credentials.in_folder(plane.folder), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(keys.serving_certificate, keys.serving_key)
        with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self._register(f"https://127.0.0.1:{server.server_port}/")
            try:
                yield
            finally:
                server.shutdown()

    def _register(self, url):
        bundle = base64.b64encode(self.pool.cluster.plane.ca_file.read_bytes()).decode()
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods/eviction"]}
        webhook = {
            "name": self.WEBHOOK,
            "sideEffects": "NoneOnDryRun",
            "admissionReviewVersions": ["v1"],
            "rules": [rule | {"operations": ["*"]}],
            "clientConfig": {"url": url, "caBundle": bundle},
        }
        body = {"metadata": {"name": "virt-api-validator"}, "webhooks": [webhook]}
        self.pool.call("POST", f"{REGISTRATION}/validatingwebhookconfigurations", body)
