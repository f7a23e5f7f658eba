"""Six nodes and workloads that use every feature. A seed chooses the PDBs and all delays."""

import random
import threading
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

from tests.controller.program import Users
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.upgrade.observer import (
    DO_NOT_DISRUPT,
    RESPONDER,
    SKIPPED,
    STUCK_SECONDS,
    Observer,
    is_protected,
    is_ready,
    label,
    min_available,
    name,
    node,
)
from tools.controlplane.fake_kubelet import RUN_SECONDS, START_SECONDS, STOP_SECONDS

SURGE, BUSY, RESPONDS = {"usher.dev/surge": "true"}, {"busy": "true"}, {"responder": "true"}
WORKLOADS = {
    # name: kind, replicas, app, further labels
    "db": ("StatefulSet", 3, "db", RESPONDS | BUSY),
    "store": ("StatefulSet", 2, "store", {}),
    "runner": ("Deployment", 1, "runner", SURGE | BUSY),
    "stable": ("Deployment", 2, "shop", SURGE),
    "canary": ("Deployment", 1, "shop", SURGE),
    "plain": ("Deployment", 1, "shop", {}),
    "cache": ("Deployment", 1, "shop", RESPONDS),
    "web": ("Deployment", 2, "web", {}),
    "job": ("Job", 1, "job", {}),
    "stuck": ("Job", 1, "stuck", {}),
}
REPLICAS = {"db": 3, "store": 2, "runner": 1, "shop": 5, "web": 2, "stuck": 1, "agent": 2}
_PDBS = {
    "db": [{"maxUnavailable": 1}, {"minAvailable": "60%"}],
    "runner": [{"minAvailable": 1}, {"maxUnavailable": 0}],
    "shop": [
        {"minAvailable": 4},
        {"maxUnavailable": 1},
        {"minAvailable": "60%"},
        {"maxUnavailable": "25%"},
    ],
}
_WAITS = {
    # policy: app, wait
    "db": ("db", {"while": {"matchLabels": BUSY}, "minAge": "2s"}),
    "runner": ("runner", {"while": {"matchLabels": BUSY}}),
    "store-probe": ("store", {"until": {"httpGet": {"port": "admin"}}}),
    "store-annotation": (
        "store",
        {"whileAnnotated": True, "windows": [{"from": "00:00", "for": "24h"}]},
    ),
    "job": ("job", {}),
    "stuck": ("stuck", {"atMost": f"{STUCK_SECONDS}s"}),
}


class Pool(Users):
    def __init__(self, cluster, seed):
        super().__init__(cluster)
        self.chance = random.Random(seed)
        self.observer = Observer()
        self.nodes = [f"node-{number}-{self.namespace}" for number in range(6)]
        self._work_ends = {}
        """By pod UID, when it stops being busy."""
        self._was_busy_again = False

    @contextmanager
    def running(self):
        """Create everything, and yield when all pods are ready and all PDBs have counted them."""
        with (
            self.observer.watching(self.cluster.plane, self.path("pods")),
            self._store_endpoint() as port,
        ):
            for each in self.nodes:
                self.cluster.plane.add_node(each, labels={"pool": self.namespace})
            # Only a policy that is older than a pod adds the wait responder to it.
            early = {each for each in _WAITS if self.chance.random() < 0.5}
            self._create_waits(early)
            self._create_policy(
                "failover", RESPONDS, responders=[{"name": RESPONDER, "priority": 9000}]
            )
            eventually(self._registers_responders, "new pods get their responders")
            for each in WORKLOADS:
                self._create_workload(each, port)
            for number in (0, 5):
                labels = {"app": "agent", SKIPPED: "true"} | RESPONDS
                self.create_pod(f"agent-{number}", node=self.nodes[number], labels=labels)
            self._create_autoscaler()
            self._create_waits(_WAITS.keys() - early)
            eventually(lambda: not self.observer.leftovers(REPLICAS | {"job": 1}), "all pods run")
            self._create_pdbs()
            yield

    def _registers_responders(self):
        spec = {"containers": [{"name": "c", "image": "c"}]}
        pod = {"metadata": {"name": "probe", "labels": RESPONDS | SURGE}, "spec": spec}
        created = str(self.call("POST", self.path("pods") + "?dryRun=All", pod).body)
        return RESPONDER in created and "surge.usher.dev/replace" in created

    def _create_policy(self, title, labels, **spec):
        policy = {"apiVersion": "usher.dev/v1alpha1", "kind": "ResponderPolicy"}
        spec["podSelector"] = {"matchLabels": labels}
        answer = self.cluster.create(
            self.namespace, policy | {"metadata": {"name": title}, "spec": spec}
        )
        assert answer.ok, answer.message

    def _create_waits(self, titles):
        for title in titles:
            app, wait = _WAITS[title]
            self._create_policy(title, {"app": app}, wait={"atMost": "1h"} | wait)

    def _create_workload(self, title, port):
        kind, replicas, app, labels = WORKLOADS[title]
        annotations = {
            START_SECONDS: str(self.chance.choice([1, 2])),
            STOP_SECONDS: str(self.chance.choice([0, 1])),
            RUN_SECONDS: "inf",
        } | ({DO_NOT_DISRUPT: "true"} if app == "store" else {})
        container = {"name": "c", "image": "c", "ports": [{"name": "admin", "containerPort": port}]}
        pod = {"containers": [container], "nodeSelector": {"pool": self.namespace}}
        spec = {"replicas": replicas, "selector": {"matchLabels": {"part": title}}}
        if kind == "Job":
            spec, pod["restartPolicy"] = {}, "Never"
        elif kind == "StatefulSet":
            spec["podManagementPolicy"] = "Parallel"
        else:
            spec["minReadySeconds"] = 3 if app == "runner" else self.chance.choice([0, 2])
        metadata = {"labels": labels | {"app": app, "part": title}, "annotations": annotations}
        spec["template"] = {"metadata": metadata, "spec": pod}
        self.call(
            "POST", self.path(f"{kind.lower()}s"), {"metadata": {"name": title}, "spec": spec}
        )

    def _create_autoscaler(self):
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "stable"}
        spec = {"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 4}
        document = {"metadata": {"name": "stable"}, "spec": spec}
        self.call("POST", self.path("horizontalpodautoscalers"), document)

    def _create_pdbs(self):
        self.observer.minimums["store"] = REPLICAS["store"] - 1
        for app, limits in _PDBS.items():
            spec = self.chance.choice(limits) | {"selector": {"matchLabels": {"app": app}}}
            document = {"metadata": {"name": app}, "spec": spec}
            self.call("POST", self.path("poddisruptionbudgets"), document)
            self.observer.note(f"PDB {spec}")
            pdb = self.wait_for(
                "poddisruptionbudgets", app, lambda it: it["status"]["expectedPods"]
            )
            self.observer.minimums[app] = min_available(pdb, REPLICAS[app])

    @contextmanager
    def _store_endpoint(self):
        """Serve the store's probe, which answers 200 only while all its members are ready."""
        observer = self.observer

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200 if observer.ready("store") == REPLICAS["store"] else 503)
                self.end_headers()

            def log_message(self, *_):
                pass

        with HTTPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever).start()
            try:
                yield server.server_port
            finally:
                server.shutdown()

    def work(self):
        """Play the applications: a pod's work ends a few seconds after its node's drain begins."""
        now = time.monotonic()
        for uid, pod in self.observer.pods.items():
            is_due = is_protected(pod) and node(pod) in self.observer.drained
            if is_due and now >= self._work_ends.setdefault(uid, now + self.chance.uniform(1, 7)):
                self.end_work(pod)
        # Once per upgrade, the old runner takes another job while its replacement starts.
        runners = self.observer.of("runner")
        if not self._was_busy_again and len(runners) == 2 and not all(map(is_ready, runners)):
            (old,) = filter(is_ready, runners)
            self._was_busy_again, self._work_ends[old["metadata"]["uid"]] = True, now + 8
            self._change(old, {"labels": BUSY})

    def end_work(self, pod):
        if label(pod, "app") == "job":
            self._change(pod, {}, status={"phase": "Succeeded"})
        else:
            self._change(pod, {"labels": {"busy": None}, "annotations": {DO_NOT_DISRUPT: None}})

    def _change(self, pod, metadata, **status):
        path = self.path("pods", name(pod), "status" if status else "")
        body = {"metadata": metadata | {"uid": pod["metadata"]["uid"]}} | status
        answer = self.cluster.api("PATCH", path, body, content_type=MERGE_PATCH)
        assert answer.ok or answer.code in (404, 409, 422), answer.message

    def leftovers(self):
        """Describe what the upgrade has left changed."""
        found = self.observer.leftovers(REPLICAS)
        for each in self.list("deployments"):
            if each["spec"]["replicas"] != WORKLOADS[name(each)][1]:
                found.append(f"{name(each)} has {each['spec']['replicas']} replicas")
        minimum = self.get("horizontalpodautoscalers", "stable")["spec"]["minReplicas"]
        return found + [f"minReplicas is {minimum}"] * (minimum != 2)
