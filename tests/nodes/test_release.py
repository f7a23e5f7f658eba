"""One release under Pod Security "restricted", through drains, upgrades and failures.

The tests pass in any order. In this order, the topology changes only once.
"""

import base64
import itertools
import sys
from pathlib import Path

import pytest

from tests.builders import app_manifests
from tests.e2e.waiting import eventually, repeatedly
from tests.examples.responding import documents
from tests.nodes.cluster import SYSTEM, failed_calls, is_ready, restarts
from tests.nodes.lost_calls import explaining_lost_calls
from tests.nodes.release import release
from tests.nodes.release import validated_write as _validated_write
from tools.nodes.layout import STATE

__all__ = ["release"]
pytestmark = pytest.mark.real_nodes

_STORE = {"matchLabels": {"app": "store"}}
_SURGE = {"usher.dev/surge": "true"}
_GRACEFUL = {
    "lifecycle": {"preStop": {"sleep": {"seconds": 8}}},
    "readinessProbe": app_manifests.PROBE | {"initialDelaySeconds": 20},
}
"""A container that serves until kube-proxy has removed its endpoint, and takes longer to start."""
_ABSENT_RESPONDER = "absent.example.com/responder"


def _finish_job(namespace, name):
    (pod,) = namespace.pods(f"app={name}")
    assert is_ready(pod)
    namespace.call(pod["metadata"]["name"], "finish")


def _succeeded(namespace, job):
    return namespace.get("job", job)["status"].get("succeeded")


def _check_helm_test(cluster):
    assert "Succeeded" in cluster.helm("test", "usher", "--logs")
    cluster.kubectl("delete", "pod", "usher-test", "usher-test-leader", "-n", SYSTEM)
    assert restarts(cluster.pods(SYSTEM)) == 0


def _check_ca_rotation(cluster):
    def stored(key):
        return base64.b64decode(cluster.get("secret", "usher-tls", "-n", SYSTEM)["data"][key])

    def serves_stored_certificate(pod):
        script = "import ssl; print(ssl.get_server_certificate(('127.0.0.1', 9443)), end='')"
        name = pod["metadata"]["name"]
        served = cluster.kubectl(
            "exec", "-n", SYSTEM, name, "-cwebhook", "--", "python", "-c", script
        )
        return served.encode() == stored("tls.crt")

    old = stored("ca.key"), stored("tls.crt")
    with repeatedly(lambda: _validated_write(cluster), 0.5) as errors:
        secret = f"--secret={SYSTEM}/usher-tls"
        cluster.run(sys.executable, "-m", "cli.main", "certs", "rotate", secret, "--wait=10s")
        assert stored("ca.key") != old[0]
        assert stored("tls.crt") != old[1]
        # A change to the pod makes the kubelet refresh mounted Secrets now, not within a minute.
        cluster.kubectl(
            "annotate", "pods", "--all", "-n", SYSTEM, "--overwrite", f"at={len(errors)}"
        )
        webhooks = [p for p in cluster.pods(SYSTEM) if "webhook" in _containers(p)]
        assert len(webhooks) == 3
        for pod in webhooks:
            eventually(
                lambda pod=pod: serves_stored_certificate(pod), "the new certificate is used"
            )
        count = len(errors)
        eventually(lambda: len(errors) > count + 2, "more writes are made")
    assert set(errors) == {None}


def _containers(pod):
    return {each["name"] for each in pod["spec"]["containers"]}


def test_sidecar_topology_passes_helm_test_under_restricted(cluster, release):
    release.use("sidecar")
    control = cluster.attempt("run", "root", "--image=root", "-n", SYSTEM, "--dry-run=server")
    assert 'violates PodSecurity "restricted' in control
    _check_helm_test(cluster)


def test_helm_test_fails_while_a_firewall_blocks_the_api_server(cluster, release):
    """The rule drops only the control plane's packets. Pods still reach the webhook."""
    if not Path(cluster.environment["KUBECONFIG"]).is_relative_to(STATE):
        pytest.skip("needs the private network of `python -m tools.nodes`")
    release.use("sidecar")
    rule = ("OUTPUT", "--protocol", "tcp", "--dport", "9443", "--jump", "DROP")
    cluster.run("iptables", "--insert", *rule)
    try:
        with pytest.raises(AssertionError, match=r"does not reach Usher\. Probably a firewall"):
            cluster.helm("test", "usher", "--logs")
    finally:
        cluster.run("iptables", "--delete", *rule)
        cluster.kubectl("delete", "pod", "usher-test", "-n", SYSTEM)
    eventually(lambda: not _validated_write(cluster), "the API server reaches the webhook again")


def test_pods_spread_over_nodes_without_a_zone_label(cluster, release):
    release.use("sidecar")
    assert "topology.kubernetes.io/zone" not in cluster.kubectl("get", "nodes", "--show-labels")
    assert len({pod["spec"]["nodeName"] for pod in cluster.pods(SYSTEM)}) > 1


def _example_responder(command):
    *others, deployment = documents("responder.yaml")
    deployment["spec"]["template"]["spec"]["containers"][0]["args"].append(f"--drain={command}")
    return [*others, deployment]


def test_node_with_both_leaders_and_every_kind_of_workload_is_drained(cluster, release):
    release.use("sidecar")
    usher = cluster.leader(SYSTEM, "usher-controller")
    node = usher["spec"]["nodeName"]
    others = [each for each in cluster.nodes if each != node]
    with cluster.namespace("db") as db:
        with cluster.cordoned(*others):
            db.apply(
                *_example_responder("sh -c '/failover.sh; echo at $POD_IP'"),
                app_manifests.policy("jobs", app_manifests.JOBS, atMost="1h"),
                app_manifests.job("backup"),
                app_manifests.workload(
                    "StatefulSet", "db", "Server", responder="db.acme.io/failover"
                ),
                app_manifests.workload(
                    "Deployment", "web", "Server", labels=_SURGE, container=_GRACEFUL
                ),
                app_manifests.workload("Deployment", "control", "Server", container=_GRACEFUL),
                app_manifests.service("web"),
                app_manifests.service("control"),
                app_manifests.pod("traffic", "Traffic", "web", "control", nodeName=others[0]),
            )
            db.wait_until_ready(7)
        responder = cluster.leader("db", "failover")
        assert responder["spec"]["nodeName"] == node
        database = db.get("pod", "db-0")
        eventually(
            lambda: all(each["served"] for each in db.call("traffic", "results").values()),
            "both Services answer",
        )

        with explaining_lost_calls(cluster, db, "traffic", "web", node=others[0]):
            with (
                repeatedly(lambda: sum(map(is_ready, db.pods("app=responder"))), 1) as responders,
                cluster.draining(node, "--delete-emptydir-data") as drain,
            ):
                eventually(
                    lambda: {p["metadata"]["labels"]["app"] for p in _on(node, db)} == {"backup"},
                    "only the Job is left on the node",
                )
                drain.wait_for_refusals("db", "backup")
                _finish_job(db, "backup")
                drain.finish()

            eventually(lambda: _succeeded(db, "backup"), "the Job is complete")
            assert failed_calls(db, "traffic", "web") == []
        # A call to a pod that has just exited may fail only at its timeout.
        eventually(
            lambda: db.call("traffic", "results")["control"]["errors"],
            "a call to the control fails",
        )
        messages = [
            entry.get("message")
            for eviction in db.get("evictions")["items"]
            for entry in eviction["status"]["responders"]
        ]
        assert f"Drained: preparing db/db-0\nat {database['status']['podIP']}" in messages
        assert min(responders) >= 1
        db.wait_until_ready(2, "app=responder")
        assert restarts(db.pods("app=responder")) == 0
        assert cluster.leader("db", "failover")["spec"]["nodeName"] in others
        assert cluster.leader(SYSTEM, "usher-controller")["spec"]["nodeName"] in others
        assert db.get("deployment", "web")["spec"]["replicas"] == 1


def _on(node, namespace, selector=""):
    return [pod for pod in namespace.pods(selector) if pod["spec"].get("nodeName") == node]


def test_keep_available_loses_no_request_to_a_single_replica_or_a_pair(cluster, release):
    release.use("sidecar")
    node, *others = cluster.nodes
    replicas = {"single": 1, "pair": 2}
    with cluster.namespace("shop") as shop, cluster.namespace("shop-control") as control:
        protected = [f"{app}.{shop.name}" for app in replicas]
        unprotected = [f"{app}.{control.name}" for app in replicas]

        def results(field, services):
            found = control.call("traffic", "results")
            return [found[service][field] for service in services]

        with cluster.cordoned(*others):
            for namespace, (app, count) in itertools.product((shop, control), replicas.items()):
                made = app_manifests.workload(
                    "Deployment", app, "Server", replicas=count, container=_GRACEFUL
                )
                namespace.apply(made, app_manifests.service(app))
            services = protected + unprotected
            control.apply(
                app_manifests.pod("traffic", "ImpatientTraffic", *services, nodeName=others[0])
            )
            shop.wait_until_ready(3)
            control.wait_until_ready(4)
        shop.apply(app_manifests.policy("keep-available", {}, atMost="10m", keepAvailable=True))
        eventually(lambda: shop.get("responderpolicy", "keep-available").get("status"), "a status")
        eventually(lambda: all(results("served", services)), "all Services answer")

        with cluster.draining(node, "--pod-selector=app in (single, pair)") as drain:
            drain.finish()

        assert [failed_calls(control, "traffic", each) for each in protected] == [[], []]
        eventually(lambda: all(results("errors", unprotected)), "calls to both controls fail")
        assert _on(node, shop) == []
        assert shop.get("deployment", "single")["spec"]["replicas"] == 1


def _start_store(namespace):
    spread = {
        "maxSkew": 1,
        "topologyKey": "kubernetes.io/hostname",
        "whenUnsatisfiable": "DoNotSchedule",
        "nodeTaintsPolicy": "Honor",
        "labelSelector": _STORE,
    }
    namespace.apply(
        app_manifests.pod("coordinator", "Coordinator"),
        app_manifests.service("coordinator"),
        app_manifests.workload(
            "StatefulSet", "store", "Member", replicas=3, topologySpreadConstraints=[spread]
        ),
    )


def test_policy_alone_keeps_a_store_available_while_two_nodes_are_drained(cluster, release):
    release.use("sidecar")
    first, second, _ = cluster.nodes
    with cluster.namespace("store") as store, cluster.namespace("store-control") as control:

        def state(namespace):
            return namespace.call("coordinator", "state")

        probe = {"httpGet": {"port": "admin", "path": "/safe-to-evict"}}
        store.apply(app_manifests.policy("store", _STORE, atMost="30m", until=probe))
        control.apply(app_manifests.pdb("store"))
        for each in (store, control):
            _start_store(each)
        for each in (store, control):
            each.wait_until_ready(4)
            assert {p["spec"]["nodeName"] for p in each.pods("app=store")} == set(cluster.nodes)
            eventually(lambda each=each: not state(each)["missing"], "all members have caught up")
            each.call("coordinator", "pause")
        members = {p["spec"]["nodeName"]: p["metadata"]["name"] for p in store.pods("app=store")}

        with (
            cluster.cordoned(first, second),
            cluster.draining(first, "--pod-selector=app=store") as one,
            cluster.draining(second, "--pod-selector=app=store") as other,
        ):
            eventually(lambda: state(control)["worst"] == 2, "the PDB lets a second member leave")
            (moved,) = eventually(lambda: state(store)["missing"], "one member is evicted")
            store.wait_until_ready(4)
            node, drain = (second, other) if moved == members[first] else (first, one)
            drain.wait_for_refusals("store", members[node], count=2)
            eventually(
                lambda: "503" in drain.refusals("store", members[node])[-1],
                "the drain shows the endpoint's answer",
            )
            for each in (store, control):
                each.call("coordinator", "resume")
            one.finish()
            other.finish()
        assert state(store)["worst"] == 1
        assert not _on(first, store, "app=store") + _on(second, store, "app=store")


@pytest.mark.exhaustive
def test_validated_write_fails_without_a_webhook(cluster, release):
    """The control for the rotations and the rolling upgrade."""
    release.use("sidecar")
    scale = ("scale", "deployment/usher", "-n", SYSTEM)
    replicas = cluster.get("deployment", "usher", "-n", SYSTEM)["spec"]["replicas"]
    cluster.kubectl(*scale, "--replicas=0")
    try:
        error = eventually(lambda: _validated_write(cluster), "a write fails")
    finally:
        cluster.kubectl(*scale, f"--replicas={replicas}")
        release.upgrade({})
    assert "failed calling webhook" in error


def test_sidecar_topology_rotates_its_ca_without_a_failed_write(cluster, release):
    release.use("sidecar")
    _check_ca_rotation(cluster)


@pytest.mark.exhaustive  # chart/test_e2e_held_pods.py also upgrades during a hold
def test_pods_stay_held_through_a_rolling_upgrade_and_a_change_of_topology(cluster, release):
    release.use("sidecar")
    node = cluster.nodes[0]
    with cluster.namespace("upgrade") as app:
        app.apply(
            app_manifests.job("backup", nodeName=node),
            app_manifests.pod("db", "Server", responder=_ABSENT_RESPONDER, nodeName=node),
        )
        app.wait_until_ready(2)
        app.apply(app_manifests.policy("jobs", app_manifests.JOBS, atMost="1h"))
        with cluster.draining(node, "--force", "--pod-selector=app in (backup, db)") as drain:

            def check_held():
                drain.wait_for_refusals("upgrade", "backup", "db")
                assert sum(map(is_ready, app.pods())) == 2

            def replace_all_pods(values):
                old = {pod["metadata"]["uid"] for pod in cluster.pods(SYSTEM)}
                release.upgrade(values)
                assert not old & {pod["metadata"]["uid"] for pod in cluster.pods(SYSTEM)}

            check_held()
            with repeatedly(lambda: _validated_write(cluster), 0.5) as errors:
                replace_all_pods({"podAnnotations.rolled": "once"})
            assert set(errors) == {None}
            check_held()
            replace_all_pods({"topology": "separate"})
            check_held()
            _finish_job(app, "backup")
            app.kubectl("delete", "pod", "db")
            drain.finish()
        eventually(lambda: _succeeded(app, "backup"), "the Job is complete")


def test_separate_topology_passes_helm_test_under_restricted(cluster, release):
    release.use("separate")
    _check_helm_test(cluster)


@pytest.mark.exhaustive
def test_separate_topology_rotates_its_ca_without_a_failed_write(cluster, release):
    release.use("separate")
    _check_ca_rotation(cluster)


def test_stopped_kubelet_causes_an_eviction_request_until_it_continues(cluster, release):
    release.use("separate")
    leader = cluster.leader(SYSTEM, "usher-controller")["spec"]["nodeName"]
    # Pods on a failed node leave their Services, so one webhook has to run elsewhere.
    webhooks = {p["spec"]["nodeName"] for p in cluster.pods(SYSTEM) if "webhook" in _containers(p)}
    node = next(each for each in cluster.nodes if each != leader and webhooks - {each})
    root = {"securityContext": {"runAsUser": 0}}
    with cluster.namespace("health") as app:
        app.apply(
            app_manifests.pod("db", "Server", responder=_ABSENT_RESPONDER, nodeName=node),
            app_manifests.pod("control", "Server", responder=_ABSENT_RESPONDER, nodeName=leader),
            app_manifests.pod(
                "switch", "KubeletSwitch", nodeName=node, hostPID=True, container=root
            ),
        )
        app.wait_until_ready(3)

        def requested():
            specs = [each["spec"] for each in app.get("evictionrequests")["items"]]
            return [each["target"]["pod"]["name"] for each in specs if each["intent"] == "Eviction"]

        def responder_states():
            return [
                each["state"]
                for eviction in app.get("evictions")["items"]
                for each in eviction.get("status", {}).get("targetResponders", ())
                if each["name"] == _ABSENT_RESPONDER
            ]

        app.call("switch", "off")
        try:
            eventually(lambda: not is_ready(app.get("pod", "db")), "the node is unreachable")
            eventually(lambda: responder_states() == ["Active"], "the responder has its turn")
            assert requested() == ["db"]
        finally:
            app.call("switch", "on")
        eventually(lambda: not requested(), "the request is withdrawn")
        eventually(lambda: responder_states() != ["Active"], "the responder's turn has ended")
        app.wait_until_ready(3)
        assert restarts(app.pods()) == 0
