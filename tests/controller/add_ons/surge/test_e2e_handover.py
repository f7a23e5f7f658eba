"""When surge hands over and when it keeps its turn, with the real scheduler, HPA and PDBs.

The scenarios run at the same time, each in its own namespace. Their timeout is longer than any
wait, so none of them can end by it.
"""

import json
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from controller.add_ons.surge.deployments import DELETION_COST
from controller.add_ons.surge.registration import NAME
from rules.model.api import RESPONDERS_ANNOTATION
from tests.controller.add_ons.surge.bed import VALUES
from tests.controller.add_ons.surge.handover_scene import GAVE_UP, UNSCHEDULED, Scene
from tests.controller.add_ons.surge.zones import NEVER_AVAILABLE
from tests.controller.program import reasons, states
from tests.e2e.api import MERGE_PATCH
from tests.e2e.times import ago
from tests.e2e.waiting import eventually
from tests.fakes.programs.metrics_server import autoscale, report_memory, serve_metrics
from tests.gate.scene import FIRST, controlled, gated
from tests.gate.tools import ClusterAutoscaler, KubectlDrain, UsherDrain
from tools.controlplane import Mode
from tools.controlplane.fake_kubelet import START_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

KEEPS_TURN = "PodDisruptionBudget web would refuse the eviction, so surge will try again"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"


def self_heal(scene, *, reverts):
    scene.start()
    drain, eviction = scene.drain()
    if reverts:

        def has_ended():
            scene.revert("deployments", "replicas", "gitops")
            return drain.has_ended()

        eventually(has_ended, "the drain ends")
        cause = "field manager gitops keeps reverting spec.replicas"
        scene.expect_handover(eviction, cause)
        eventually(lambda: cause in str(scene.list("events")), "an Event names the manager")
        assert scene.course(scene.before).made <= 3 + 1  # and the evicted pod's successor
    else:
        scene.wait_for_message(eviction, UNSCHEDULED)
        scene.open()
        scene.expect_replacement(eviction)
        assert scene.course(scene.before) == (1, 1)
    drain.wait()


def reverted_min_replicas(scene):
    scene.start()
    autoscale(scene)
    report_memory(scene, scene.pods()[0], "10Mi")
    (eviction,) = scene.ask()

    def has_given_up():
        scene.revert("horizontalpodautoscalers", "minReplicas", "keda")
        return scene.has_given_up(eviction)

    scene.wait_for("evictions", eviction, bool)
    eventually(has_given_up, "the HPA has removed the replacement three times")
    scene.expect_handover(
        eviction,
        "field manager kube-controller-manager keeps reverting spec.replicas; "
        "field manager keda keeps reverting the autoscaler's minReplicas",
    )


def autoscaler_scales_up(scene, *, maximum):
    scene.start()
    (pod,) = scene.pods()
    autoscale(scene, maximum=maximum)
    (eviction,) = scene.ask()
    scene.wait_for_message(eviction, UNSCHEDULED)
    report_memory(scene, pod, "290Mi")
    if maximum == 3:
        scene.expect_handover(eviction, "its autoscaler allows no more than 3 replicas", 3)
    else:
        eventually(lambda: scene.replicas() == 4, "surge adds its replica to the HPA's three")
        scene.open()
        scene.expect_replacement(eviction, 3)
    assert scene.get("horizontalpodautoscalers", "web")["spec"]["minReplicas"] == 1
    writes = (e for e in scene._events() if e["objectRef"]["resource"].startswith("horizontal"))
    assert 422 not in {event["responseStatus"]["code"] for event in writes}


def stabilization_window(scene, *, has_behavior):
    """The HPA recommends two replicas while the replacement runs without metrics."""

    def wait_for_hpa(condition):
        return scene.wait_for("horizontalpodautoscalers", "web", condition)

    scene.start()
    report_memory(scene, scene.pods()[0], "10Mi")
    behavior = {"scaleDown": {"stabilizationWindowSeconds": 300}}
    autoscale(scene, behavior=behavior if has_behavior else None)
    wait_for_hpa(lambda hpa: "ValidMetricFound" in reasons(hpa))
    scene.set_min_ready(NEVER_AVAILABLE)
    (eviction,) = scene.ask()
    wait_for_hpa(lambda hpa: "TooFewReplicas" in reasons(hpa))
    scene.open()
    wait_for_hpa(lambda hpa: "TooFewReplicas" not in reasons(hpa))
    scene.set_min_ready(0)
    scene.expect_replacement(eviction, 1 if has_behavior else 2)
    hpa = wait_for_hpa(lambda hpa: hpa["status"]["desiredReplicas"] == (1 if has_behavior else 2))
    assert hpa["spec"]["minReplicas"] == 1
    course = scene.course(scene.before)
    assert course.least_ready == 1
    assert (course.made == 1) == has_behavior


def host_port(scene):
    scene.fill_host_ports()
    (eviction,) = scene.ask()
    scene.expect_handover(eviction, "didn't have free ports", 2)


def create_claim(scene, mode):
    """Return the part of a pod's spec that uses the claim."""
    spec = {"accessModes": [mode], "storageClassName": ""}
    source = {"capacity": {"storage": "1Gi"}, "nfs": {"server": "nfs.invalid", "path": "/"}}
    source["claimRef"] = {"namespace": scene.namespace, "name": "data"}
    document = {"metadata": {"name": scene.namespace}, "spec": spec | source}
    scene.call("POST", "/api/v1/persistentvolumes", document)
    metadata = {"name": "data", "annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    spec |= {"volumeName": scene.namespace, "resources": {"requests": {"storage": "1Gi"}}}
    scene.call("POST", scene.path("persistentvolumeclaims"), {"metadata": metadata, "spec": spec})
    return {"volumes": [{"name": "d", "persistentVolumeClaim": {"claimName": "data"}}]}


def start_on_claim(scene, mode):
    scene.start(pod=create_claim(scene, mode))
    scene.open()


def volume(scene, *, mode):
    start_on_claim(scene, mode)
    (eviction,) = scene.ask()
    if mode == "ReadWriteMany":
        scene.expect_replacement(eviction)
    else:
        scene.expect_handover(eviction, "PersistentVolumeClaim data allows only one node")


def volume_under_pdb(scene, *, tool):
    start_on_claim(scene, "ReadWriteOnce")
    scene.protect()
    drain, eviction = scene.drain(tool)
    for name in ("PodDisruptionBudget web", "PersistentVolumeClaim data"):
        eventually(partial(drain.count, name), f"the drain names {name}")
    scene.wait_for_message(eviction, "would refuse the eviction, and surge cannot help")
    scene.set_pdb(minAvailable=0)
    drain.wait()
    assert scene.get("deployments", "web")["metadata"]["generation"] == 1


def start_with_earlier_responder(scene, mode, replicas=1, **spec):
    """The responder makes the pod unready, and only surge can get it past the PDB."""
    template = scene.template(**create_claim(scene, mode))
    responders = [{"name": FIRST, "priority": 9000}, {"name": NAME, "priority": 1000}]
    template["metadata"]["annotations"][RESPONDERS_ANNOTATION] = json.dumps(responders)
    scene.deploy(replicas=replicas, template=template, **spec)
    for pod in scene.on(scene.name):  # the fake kubelet starts a pod and makes it ready at once
        scene.patch(scene.path("pods", pod, "status"), {"status": {"startTime": ago(hours=1)}})
    scene.open()
    scene.protect(least=replicas)


def respond_until_drained(scene, drain):
    def has_ended():
        scene.respond()
        return drain.has_ended()

    eventually(has_ended, "the drain ends")
    drain.wait()


def earlier_responder(scene, *, mode, replicas):
    start_with_earlier_responder(scene, mode, replicas)
    respond_until_drained(scene, KubectlDrain(scene, scene.folder))
    scene.wait_until_settled(replicas)
    assert GAVE_UP not in str(scene.list("evictions"))


def earlier_responder_waits(scene, *, mode, cause, **spec):
    start_with_earlier_responder(scene, mode, **spec)
    drain = KubectlDrain(scene, scene.folder)
    message = f"PodDisruptionBudget web allows no disruption, and surge cannot help: {cause}"
    eventually(partial(drain.count, message), "the drain names the cause")
    assert scene.list("evictions") == []
    scene.call("DELETE", scene.path("poddisruptionbudgets", "web"))
    respond_until_drained(scene, drain)


def pod_security(scene):
    scene.start()
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    scene.patch(f"/api/v1/namespaces/{scene.namespace}", {"metadata": {"labels": labels}})
    (eviction,) = scene.ask()
    scene.expect_handover(eviction, 'violates PodSecurity "restricted:latest"')


def scaling_denied(scene):
    scene.start()
    rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["UPDATE"]}
    constraints = {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": scene.namespace}},
        "resourceRules": [rule | {"resources": ["deployments/scale"]}],
    }
    validations = [{"expression": "false", "message": "change replicas in Git"}]
    for resource, spec in {
        "policies": {"matchConstraints": constraints, "validations": validations},
        "policybindings": {"policyName": scene.namespace, "validationActions": ["Deny"]},
    }.items():
        document = {"metadata": {"name": scene.namespace}, "spec": spec}
        scene.call("POST", f"{ADMISSION}/validatingadmission{resource}", document)
    path = scene.path("deployments", "web", "scale") + "?dryRun=All"
    scale = partial(scene.cluster.api, "PATCH", path, {"spec": {}}, content_type=MERGE_PATCH)
    eventually(lambda: not scale().ok, "the policy is in effect")
    (eviction,) = scene.ask()
    scene.expect_handover(eviction, "change replicas in Git")


def unready_pod(scene, *, has_pdb):
    scene.start()
    if has_pdb:
        scene.protect()
    scene.set_unready(min(scene.on(scene.name)))
    if has_pdb:
        scene.wait_for("poddisruptionbudgets", "web", lambda it: not it["status"]["currentHealthy"])
        scene.open()
        scene.expect_replacement(*scene.ask())
    else:
        scene.expect_handover(*scene.ask(), "a replacement would protect nothing")


def stuck_rollout(scene):
    scene.start(2, progressDeadlineSeconds=2)
    first, second = scene.on(scene.name)
    scene.cordon(scene.name)
    scene.open()
    path, template = scene.path("deployments", "web"), {"annotations": {START_SECONDS: "inf"}}
    scene.patch(path, {"spec": {"template": {"metadata": template}}})

    def is_stuck():
        return "ProgressDeadlineExceeded" in str(scene.get("deployments", "web")["status"])

    # On a busy machine the deadline can pass before the new pod exists, which then restarts it.
    scene.wait_for("deployments", "web", lambda it: it["status"]["replicas"] == 3)
    eventually(is_stuck, "the rollout is stuck")
    scene.patch(path, {"spec": {"progressDeadlineSeconds": 3600}})
    scene.expect_handover(scene.ask_one(first), "stuck in a rollout", 2)
    eventually(lambda: not is_stuck(), "the evicted pod's successor restarts the deadline")
    scene.expect_handover(scene.ask_one(second), "stuck in a rollout", 2)


def sibling_recovers(scene):
    scene.deploy_one_on_first_node(2)
    (sibling,) = scene.on(scene.far)
    scene.protect(least=2)
    scene.set_pdb(minAvailable="100%")
    scene.set_unready(sibling)
    drain, eviction = scene.drain()
    assert f"pod {sibling} is not ready" in scene.wait_for_message(eviction, KEEPS_TURN)
    scene.set_ready(sibling)
    before = scene.version()
    drain.wait()
    scene.expect_replacement(eviction, 2)
    assert scene.course(before).least_ready == 2


def deployment_is_resumed(scene):
    scene.start()
    scene.protect()
    scene.open()
    scene.patch(scene.path("deployments", "web"), {"spec": {"paused": True}})
    (eviction,) = scene.ask()
    assert "is paused" in scene.wait_for_message(eviction, KEEPS_TURN)
    scene.patch(scene.path("deployments", "web"), {"spec": {"paused": False}})
    scene.expect_replacement(eviction)


def pdb_is_loosened(scene):
    """The added replica alone makes a PDB with maxUnavailable allow nothing."""
    scene.fill_host_ports()
    scene.protect(least=2)
    (eviction,) = scene.ask()
    assert "free ports" in scene.wait_for_message(eviction, UNSCHEDULED)
    scene.set_pdb(maxUnavailable=1)
    scene.expect_handover(eviction, "didn't have free ports", 2)


def protect_while_busy(scene):
    """Start a pod under a wait policy. Return its name and the policy's path."""
    wait = {"while": {"matchLabels": {"busy": "true"}}, "atMost": "1h"}
    policy = {
        "apiVersion": "usher.dev/v1alpha1",
        "kind": "ResponderPolicy",
        "metadata": {"name": "runners"},
        "spec": {"podSelector": {"matchLabels": {"app": "web"}}, "wait": wait},
    }
    policies = f"/apis/usher.dev/v1alpha1/namespaces/{scene.namespace}/responderpolicies"
    scene.call("POST", policies, policy)
    scene.start(minReadySeconds=NEVER_AVAILABLE)
    (pod,) = scene.on(scene.name)
    return pod, f"{policies}/runners"


def busy_again_during_a_drain(scene, *, tool):
    pod, _ = protect_while_busy(scene)
    scene.protect()
    drain, eviction = scene.drain(tool)
    scene.open()
    scene.wait_for_message(eviction, "to become ready")
    scene.set_busy(pod, "true")
    scene.set_min_ready(0)
    scene.wait_for_message(eviction, "holds the pod while its labels match busy=true")
    if tool is KubectlDrain:  # its retries must not withdraw the request
        eventually(lambda: drain.count("busy=true") >= 2, "kubectl has retried")
    assert (scene.on(scene.name), scene.ready()) == ({pod}, 2)
    scene.set_busy(pod, "false")
    drain.wait()
    scene.expect_replacement(eviction)
    assert scene.course(scene.before) == (1, 1)


def busy_again(scene, *, expires):
    pod, policy = protect_while_busy(scene)
    (eviction,) = scene.ask()
    scene.open()
    scene.wait_for_message(eviction, "to become ready")
    scene.set_busy(pod, "true")
    scene.set_min_ready(0)
    scene.wait_for("deployments", "web", lambda it: it["status"].get("availableReplicas") == 2)
    scene.wait_for_message(eviction, "holds the pod while its labels match busy=true")
    # Another client's scale-down takes the replacement, and surge adds a new one.
    scene.wait_for("pods", pod, lambda it: int(it["metadata"]["annotations"][DELETION_COST]) > 0)
    replacements = scene.on(scene.other)
    scene.scale(1)
    eventually(lambda: scene.on(scene.other) - replacements and scene.ready() == 2, "a new one")
    assert scene.on(scene.name) == {pod}
    assert states(scene.eviction(eviction))[NAME] == "Active"
    if expires:
        scene.patch(policy, {"spec": {"wait": {"atMost": "1s"}}})
        eventually(lambda: "EvictionWaitExpired" in scene.events("Pod"), "a warning")
    else:
        scene.set_busy(pod, "false")
    scene.expect_replacement(eviction)
    assert scene.course(scene.before).least_ready == 1


def busy_replacement(scene, *, expires):
    pod, policy = protect_while_busy(scene)
    (eviction,) = scene.ask()
    scene.open()
    eventually(lambda: scene.ready() == 2, "the replacement is ready")
    (replacement,) = scene.on(scene.other)
    scene.set_busy(replacement, "true")
    scene.withdraw(f"drain-{pod}")
    scene.wait_for_reason("evictions", eviction, "CanceledDueToNoRequesters")
    eventually(lambda: "ReplacementKept" in scene.events("Pod"), "surge keeps the replacement")
    assert (scene.replicas(), scene.ready()) == (2, 2)
    if expires:
        scene.patch(policy, {"spec": {"wait": {"atMost": "1s"}}})
        eventually(lambda: "EvictionWaitExpired" in scene.events("Pod"), "a warning")
    else:
        scene.set_busy(replacement, "false")
    scene.wait_until_settled(1)
    assert scene.on(scene.name) == {pod}


def shared_pdb(scene, *, tool, limit):
    """A pod of another Deployment fails while the replacement starts."""
    scene.start(minReadySeconds=NEVER_AVAILABLE)
    scene.cordon(scene.name)
    scene.open()
    template = scene.template()
    template["metadata"] = {"labels": {"app": "canary"}}
    scene.deploy("canary", replicas=2, template=template)
    pdb = {"metadata": {"name": "shop"}, "spec": limit | {"selector": {}}}
    scene.call("POST", scene.path("poddisruptionbudgets"), pdb)
    scene.wait_for("poddisruptionbudgets", "shop", lambda it: it["status"]["currentHealthy"] == 3)
    before = scene.version()
    drain, eviction = scene.drain(tool)
    eventually(lambda: scene.ready() == 2, "the replacement is ready")
    canary = scene.pods("canary")[0]["metadata"]["name"]
    scene.set_unready(canary)
    scene.set_min_ready(0)
    scene.wait_for_message(eviction, "PodDisruptionBudget shop needs more healthy pods")
    scene.set_ready(canary)
    drain.wait()
    scene.expect_replacement(eviction)
    assert scene.course(before) == (3, 1)


def autoscaler_gives_up(scene):
    def taint(*keys):
        taints = [{"key": key, "effect": "NoSchedule"} for key in keys]
        scene.patch(f"/api/v1/nodes/{scene.name}", {"spec": {"taints": taints}})

    scene.start(2, minReadySeconds=NEVER_AVAILABLE)
    originals, autoscaler = scene.on(scene.name), ClusterAutoscaler(scene)
    taint("ToBeDeletedByClusterAutoscaler")
    scene.open()
    assert not autoscaler.ask()
    eventually(lambda: scene.ready() == 3 and len(scene.list("evictions")) == 2, "one has started")
    taint()
    scene.set_min_ready(0)
    eventually(lambda: len(scene.on(scene.name)) == 1, "the started replacement has finished")
    (left,) = scene.on(scene.name) & originals
    scene.wait_for_message(f"pod-1-{left}", "cluster-autoscaler has given up on the node")
    scene.wait_until_settled(2)
    assert scene.course(scene.before) == (2, 1)
    taint("ToBeDeletedByClusterAutoscaler")
    scene.expect_replacement(f"pod-1-{left}", 2)
    assert autoscaler.ask()
    assert scene.course(scene.before) == (2, 2)


SCENARIOS = {
    "self-heal": partial(self_heal, reverts=True),
    "self-heal-control": partial(self_heal, reverts=False),
    "reverted-minReplicas": reverted_min_replicas,
    "hpa-reaches-maximum": partial(autoscaler_scales_up, maximum=3),
    "hpa-control": partial(autoscaler_scales_up, maximum=8),
    "hpa-adds-the-replica-again": partial(stabilization_window, has_behavior=False),
    "hpa-with-behavior": partial(stabilization_window, has_behavior=True),
    "host-port": host_port,
    "volume-ReadWriteOnce": partial(volume, mode="ReadWriteOnce"),
    "volume-ReadWriteOncePod": partial(volume, mode="ReadWriteOncePod"),
    "volume-under-pdb-kubectl": partial(volume_under_pdb, tool=KubectlDrain),
    "volume-under-pdb-usher": partial(volume_under_pdb, tool=UsherDrain),
    "volume-control": partial(volume, mode="ReadWriteMany"),
    "responder-control": partial(earlier_responder, mode="ReadWriteMany", replicas=1),
    "responder-shared-claim": partial(earlier_responder, mode="ReadWriteOnce", replicas=2),
    "responder-own-claim": partial(
        earlier_responder_waits, mode="ReadWriteOnce", cause="PersistentVolumeClaim data"
    ),
    "responder-recreate": partial(
        earlier_responder_waits,
        mode="ReadWriteMany",
        cause="Deployment web has the strategy Recreate",
        strategy={"type": "Recreate"},
    ),
    "pod-security": pod_security,
    "scaling-denied": scaling_denied,
    "unready-pod": partial(unready_pod, has_pdb=False),
    "unready-pod-under-pdb": partial(unready_pod, has_pdb=True),
    "stuck-rollout": stuck_rollout,
    "sibling-recovers": sibling_recovers,
    "deployment-is-resumed": deployment_is_resumed,
    "pdb-is-loosened": pdb_is_loosened,
    "busy-again-kubectl": partial(busy_again_during_a_drain, tool=KubectlDrain),
    "busy-again-usher": partial(busy_again_during_a_drain, tool=UsherDrain),
    "busy-again-request": partial(busy_again, expires=False),
    "busy-until-the-limit": partial(busy_again, expires=True),
    "busy-replacement": partial(busy_replacement, expires=False),
    "busy-replacement-until-the-limit": partial(busy_replacement, expires=True),
    "shared-pdb-kubectl": partial(shared_pdb, tool=KubectlDrain, limit={"minAvailable": 3}),
    "shared-pdb-usher": partial(shared_pdb, tool=UsherDrain, limit={"minAvailable": "70%"}),
    "autoscaler-gives-up": autoscaler_gives_up,
}


@pytest.fixture(scope="module")
def cluster():
    with gated(Mode.CRD_1_30, VALUES, workloads=True) as (cluster, _):
        # The gate's probe pod would be scheduled onto a node that is drained.
        cluster.plane.kubectl("delete", "pods", "--all", "-A", "--force", check=True)
        cluster.plane.start_scheduler()
        serve_metrics(cluster)
        yield cluster


@pytest.fixture(scope="module")
def results(cluster, tmp_path_factory, request):
    """Run the selected scenarios to their end, and return their futures."""
    specs = (
        getattr(item, "callspec", None)
        for item in request.session.items
        if item.module is request.module
    )
    new_folder = partial(tmp_path_factory.mktemp, "surge")
    with (
        controlled(cluster, new_folder(), "--surge", "--surge-timeout=15m"),
        ThreadPoolExecutor(8) as pool,
    ):
        return {
            spec.id: pool.submit(SCENARIOS[spec.id], Scene(cluster, new_folder()))
            for spec in filter(None, specs)
        }


@pytest.mark.parametrize("name", SCENARIOS)
def test_handover_scenario_ends_as_expected(results, name):
    results[name].result()


def test_each_deployment_waits_out_one_timeout(cluster, tmp_path):
    full, stuck, guarded = (Scene(cluster, tmp_path) for _ in range(3))
    full.start(3)
    stuck.start_stuck(2)
    first, second = stuck.on(stuck.name)
    stuck.open()
    guarded.start()
    guarded.protect()
    with controlled(cluster, tmp_path, "--surge", "--surge-timeout=10s"):
        (waiting,) = guarded.ask()
        guarded.wait_for_message(waiting, UNSCHEDULED)
        evictions = full.ask()
        stuck.expect_handover(stuck.ask_one(first), GAVE_UP + "timed out after 10s", 2)
        messages = [full.wait_for_message(each, GAVE_UP) for each in evictions]
        assert sum("timed out" in each for each in messages) == 1, messages
        # Under a PDB that refuses, a replacement that started earlier is still waiting.
        guarded.open()
        guarded.expect_replacement(waiting)
        assert guarded.course(guarded.before) == (1, 1)
    with controlled(cluster, tmp_path, "--surge", "--surge-timeout=15m"):
        stuck.expect_handover(stuck.ask_one(second), "an earlier replacement failed", 2)
