"""Three real Patroni members on loopback, as the pods of a StatefulSet.

The scheduler and the controllers are real, and Patroni keeps its state in the API server. ``sync``
plays the kubelet: it starts and stops one process per pod.
"""

import json
import os
import pwd
import signal
import subprocess
import time
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from tests.examples.responding import Database
from tests.patience import PATIENCE
from tools.controlplane.fake_kubelet import START_SECONDS, STOP_SECONDS
from tools.controlplane.ports import free_port
from tools.controlplane.process import ending_with_parent

ADDRESSES = {f"db-{number}": f"127.0.0.{11 + number}" for number in range(3)}
LABELS = {"app": "db", "cluster-name": "db"}
LOGIN = {"PATRONI_RESTAPI_USERNAME": "patroni", "PATRONI_RESTAPI_PASSWORD": "for-this-test"}


class Patroni(Database):
    def __init__(self, cluster, folder, programs):
        super().__init__(cluster, folder)
        self.programs = programs
        self.sql_port, self.rest_port = free_port(), free_port()
        self.processes = {}
        self.stopped = {}
        """Pod UID -> its name, and whether it was the primary when it got SIGTERM."""
        self.user = {}
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            self.user = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            os.chown(folder, nobody.pw_uid, nobody.pw_gid)

    def kubectl(self, line):
        return self.cluster.plane.kubectl("-n", self.namespace, *line.split(), check=True).stdout

    def deploy(self, responder):
        (self.folder / "kubeconfig").write_text(self.cluster.plane.kubeconfig().read_text())
        annotations = {
            "usher.dev/eviction-responders": json.dumps([{"name": responder, "priority": 10000}]),
            START_SECONDS: "inf",
            STOP_SECONDS: "inf",
        }
        # The host port keeps the members on separate nodes.
        container = {"name": "c", "image": "c", "ports": [{"containerPort": 1, "hostPort": 1}]}
        spec = {
            "replicas": 3,
            "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": LABELS},
            "template": {
                "metadata": {"labels": LABELS, "annotations": annotations},
                "spec": {"containers": [container], "nodeSelector": {"app": "db"}},
            },
        }
        for number in range(5):
            self.cluster.plane.add_node(f"n{number}", labels={"app": "db"})
        path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets"
        self.call("POST", path, {"metadata": {"name": "db"}, "spec": spec})
        self.kubectl("create pdb db --selector=app=db --max-unavailable=1")

    def wait(self, condition, what):
        """Play the kubelet until the condition holds."""
        deadline = time.monotonic() + 3 * PATIENCE
        while not (result := condition()):
            assert time.monotonic() < deadline, f"timed out until {what}\n{self.logs()}"
            self.sync()
            time.sleep(0.5)
        return result

    def logs(self):
        tails = [f"== {log.name}\n{log.read_text()[-1500:]}" for log in self.folder.glob("*.log")]
        return "\n".join([*tails, self.kubectl("get pods,pdb,evictions -o wide")])

    def sync(self):
        for pod in self.list("pods"):
            name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
            if "deletionTimestamp" in pod["metadata"]:
                if uid not in self.stopped:
                    self.stopped[uid] = (name, self.rest(name, "/primary") is not None)
                    self.processes[name].terminate()
                if self.processes[name].poll() is not None:
                    del self.processes[name]
                    self.call("DELETE", self.path("pods", name) + "?gracePeriodSeconds=0")
            elif "nodeName" in pod["spec"] and not _is_ready(pod):
                if name not in self.processes or self.processes[name].poll() is not None:
                    self.start(name)
                ready = {"type": "Ready", "status": str(self.rest(name, "/readiness") is not None)}
                status = {"phase": "Running", "podIP": ADDRESSES[name], "conditions": [ready]}
                self.patch(self.path("pods", name, "status"), {"status": status})

    def rest(self, name, path):
        """Return the body of a 200 response from a member, or None."""
        connection = HTTPConnection(ADDRESSES[name], self.rest_port, timeout=30)
        with suppress(OSError, HTTPException), closing(connection):
            connection.request("GET", path)
            with connection.getresponse() as response:
                return json.loads(response.read() or "{}") if response.status == 200 else None
        return None

    def healthy_members(self):
        """Return all members, leader first, if they are ready and replicating."""
        members = (self.rest("db-0", "/cluster") or {}).get("members", [])
        members.sort(key=lambda member: (member["role"], member["name"]))
        states = [(member["role"], member.get("state")) for member in members]
        is_healthy = states == [("leader", "running"), *[("replica", "streaming")] * 2]
        return members if is_healthy and sum(map(_is_ready, self.list("pods"))) == 3 else None

    def configure(self, name, **tags):
        """Write a member's configuration, and make a running member reload it."""
        rest, sql = (f"{ADDRESSES[name]}:{port}" for port in (self.rest_port, self.sql_port))
        # The long TTL keeps an overloaded machine from causing a failover.
        shared = {"loop_wait": 2, "ttl": 150, "retry_timeout": 60}
        config = {
            "scope": "db",
            "name": name,
            "tags": tags,
            "kubernetes": {"namespace": self.namespace, "labels": LABELS, "context": "usher-tests"},
            "restapi": {"listen": rest, "connect_address": rest},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": shared, "initdb": ["no-sync"]},
            "postgresql": {
                "listen": sql,
                "connect_address": sql,
                "use_pg_rewind": True,
                "data_dir": str(self.folder / name),
                "pgpass": str(self.folder / f"{name}.pgpass"),
                "basebackup": [{"checkpoint": "fast"}, "no-sync"],
                "parameters": {"unix_socket_directories": "", "fsync": "off"},
                "pg_hba": [f"host {each} all 127.0.0.0/8 trust" for each in ("all", "replication")],
                "authentication": {
                    "superuser": {"username": "postgres"},
                    "replication": {"username": "replicator"},
                },
            },
        }
        (self.folder / f"{name}.yml").write_text(json.dumps(config))
        if name in self.processes:
            self.processes[name].send_signal(signal.SIGHUP)

    def start(self, name):
        self.configure(name)
        environment = {"PATH": f"{self.programs}:{os.defpath}", "KUBECONFIG": "kubeconfig"}
        with (self.folder / f"{name}.log").open("a") as log:
            self.processes[name] = subprocess.Popen(
                [self.programs / "patroni", f"{name}.yml"],
                env=environment | LOGIN | {"TMPDIR": str(self.folder)},
                cwd=self.folder,
                stdout=log,
                stderr=log,
                preexec_fn=ending_with_parent(),  # noqa: PLW1509
                **self.user,
            )

    def close(self):
        for name, process in self.processes.items():
            process.kill()
            process.wait()
            with suppress(OSError):  # Patroni detaches PostgreSQL
                pid = (self.folder / name / "postmaster.pid").read_text().split()[0]
                os.kill(int(pid), signal.SIGQUIT)

    @contextmanager
    def writing(self):
        """Run a client during the block. Its counts are in the yielded dict afterwards."""
        hosts, counts = ",".join(ADDRESSES.values()), {}
        address = f"host={hosts} port={self.sql_port} user=postgres target_session_attrs=read-write"
        command = [self.programs / "python", Path(__file__).with_name("writer.py"), address]
        with subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={}
        ) as writer:
            assert writer.stdout.readline()
            yield counts
            counts.update(json.loads(writer.communicate()[0]))


def _is_ready(pod):
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", ())}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]
