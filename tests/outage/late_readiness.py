"""Scenes in which a pod becomes ready between the gate's answer and its deletion.

Another webhook keeps the API server waiting, which makes that moment last for seconds. No pod
starts by itself here.
"""

import select
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from tests.cli.check.bed import REGISTRATION
from tests.cli.check.pools import Pool
from tests.e2e.api import MERGE_PATCH
from tests.e2e.times import ago
from tests.e2e.waiting import eventually, repeatedly
from tests.gate.tools import KubectlDrain
from tests.outage.history import recording
from tests.outage.node_bound import evict, protect
from tools.controlplane.fake_kubelet import START_SECONDS

_TIMEOUT_SECONDS = 10
"""The default of a webhook."""
_GATE_SECONDS = 3
"""The API server calls the gate's validating webhook and the silent one at the same time."""


def pod_gets_no_turn_for_a_replica_that_is_being_evicted(cluster, _folder):
    pool = _pool_with_one_ready_pod(cluster)
    (ready,) = pool.pods()
    pool.call("PATCH", pool.path("deployments", "web"), {"spec": {"replicas": 2}})
    starting = _starting_pod(pool, node=0)
    _cordon_and_add_node(pool)

    with recording(pool) as history, repeatedly(lambda: evict(pool, ready), pause=1):
        _evict_as_it_becomes_ready(pool, starting)
        _make_ready(pool, _starting_pod(pool, node=1))
        eventually(lambda: ready["metadata"]["uid"] in history.deletion_times, "both are evicted")
    assert not history.went_down


def surge_keeps_a_pod_whose_replacement_is_being_evicted(cluster, folder):
    pool = _pool_with_one_ready_pod(cluster)
    _cordon_and_add_node(pool)
    drain = KubectlDrain(pool.node(0), folder)
    replacement = _starting_pod(pool, node=1)
    _cordon_and_add_node(pool)

    with recording(pool) as history:
        _evict_as_it_becomes_ready(pool, replacement)
        _make_ready(pool, _starting_pod(pool, node=2))
        drain.wait()
        history.catch_up(pool, "web")
    assert not history.went_down


def rollout_with_min_ready_seconds_keeps_its_old_pod(cluster, _folder):
    pool = _pool_with_one_ready_pod(cluster)
    spec = {"minReadySeconds": 15, "template": {"metadata": {"labels": {"version": "2"}}}}
    pool.call("PATCH", pool.path("deployments", "web"), {"spec": spec})
    new = _starting_pod(pool, node=0)
    _cordon_and_add_node(pool)

    with recording(pool) as history:
        _evict_as_it_becomes_ready(pool, new)
        _make_ready(pool, _starting_pod(pool, node=1))
        pool.wait_for_workload("web")
        history.catch_up(pool, "web")
    assert not history.went_down


SCENES = (
    pod_gets_no_turn_for_a_replica_that_is_being_evicted,
    surge_keeps_a_pod_whose_replacement_is_being_evicted,
    rollout_with_min_ready_seconds_keeps_its_old_pod,
)


def _pool_with_one_ready_pod(cluster):
    pool = Pool(cluster)
    pool.add_node()
    pool.create("web", 1, annotations={START_SECONDS: "inf"})
    _make_ready(pool, _starting_pod(pool, node=0))
    pool.wait_for_workload("web")
    protect(pool, "web", atMost="1h", keepAvailable=True)
    return pool


def _cordon_and_add_node(pool):
    pool.cordon(pool.nodes[-1])
    pool.add_node()
    pool.wait_for_scheduler()


def _starting_pod(pool, node):
    def starting():
        pods = (pod for pod in pool.pods("web") if pod["status"]["phase"] == "Pending")
        return next((pod for pod in pods if pod["spec"].get("nodeName") == pool.nodes[node]), None)

    return eventually(starting, f"a pod starts on {pool.nodes[node]}")


def _make_ready(pool, pod):
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": ago()}
    path = f"{pool.path('pods', pod['metadata']['name'])}/status"
    body = {"status": {"phase": "Running", "conditions": [ready]}}
    answer = pool.cluster.api("PATCH", path, body, content_type=MERGE_PATCH)
    # On a slow machine, an evicted pod may be gone already.
    assert answer.ok or answer.code == 404, answer.message


def _evict_as_it_becomes_ready(pool, pod):
    def start_call(query=""):
        """Return the call and the silent webhook's connection, or None if that is not called."""
        call = thread.submit(evict, pool, pod, query)
        while not call.done():
            if select.select([listener], [], [], 0.1)[0]:
                return call, listener.accept()[0]
        return None

    def is_evicted():
        call, connection = start_call()
        with connection:
            time.sleep(_GATE_SECONDS)
            _make_ready(pool, pod)
            if not call.result().ok:  # the gate was slow, and has seen a ready pod
                pool.set_ready(pod["metadata"]["name"], "False")
        return call.result().ok

    with _silent_webhook(pool, pod) as listener, ThreadPoolExecutor(1) as thread:
        _, connection = eventually(lambda: start_call("?dryRun=All"), "the webhook is in effect")
        connection.close()
        eventually(is_evicted, "the gate admits the unready pod")


@contextmanager
def _silent_webhook(pool, pod):
    """Delay the evictions of one pod with a webhook that fails open, and never answers."""
    path = f"{REGISTRATION}/validatingwebhookconfigurations"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods/eviction"]}
    is_own_pod = f"request.name == '{pod['metadata']['name']}'"
    with socket.create_server(("127.0.0.1", 0)) as listener:
        hook = {
            "name": "silent.example.com",
            "admissionReviewVersions": ["v1"],
            "clientConfig": {"url": f"https://127.0.0.1:{listener.getsockname()[1]}"},
            "rules": [rule | {"operations": ["CREATE"]}],
            "matchConditions": [{"name": "one-pod", "expression": is_own_pod}],
            "failurePolicy": "Ignore",
            "sideEffects": "None",
            "timeoutSeconds": _TIMEOUT_SECONDS,
        }
        pool.call("POST", path, {"metadata": {"name": pool.namespace}, "webhooks": [hook]})
        yield listener
        pool.call("DELETE", f"{path}/{pool.namespace}")
