"""Surge under an imitation of KEDA, with the real HPA controller and the chart's RBAC."""

from contextlib import ExitStack

import pytest

from controller.add_ons.surge.ownership import entries_owning
from tests.controller.add_ons.surge.bed import NO_LEADER_ELECTION, VALUES
from tests.controller.add_ons.surge.handover_scene import UNSCHEDULED, Scene
from tests.controller.program import Program, Users, reasons, running
from tests.controller.rights import CONTROLLER
from tests.e2e.api import APPLY, MERGE_PATCH
from tests.e2e.waiting import eventually, repeatedly
from tests.fakes.programs import keda
from tests.fakes.programs.metrics_server import (
    QUICK_SCALE_DOWN,
    autoscale,
    autoscaler_spec,
    report_memory,
    serve_metrics,
)
from tests.gate.scene import controlled, gated
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def cluster():
    with gated(Mode.CRD_1_30, VALUES, workloads=True) as (cluster, _):
        # The gate's probe pod would be scheduled onto a node that is drained.
        cluster.plane.kubectl("delete", "pods", "--all", "-A", "--force", check=True)
        cluster.plane.start_scheduler()
        serve_metrics(cluster)
        path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
        assert cluster.api("POST", path, keda.DEFINITION).ok
        eventually(lambda: cluster.api("GET", f"/apis/{keda.API_VERSION}/scaledobjects").ok, "CRD")
        yield cluster


class KedaScene(Scene):
    """One replica under a PDB, whose load is so low that the HPA wants no second one."""

    def __init__(self, cluster, folder, annotations=None, **spec):
        super().__init__(cluster, folder)
        self._path = f"/apis/{keda.API_VERSION}/namespaces/{self.namespace}/scaledobjects/web"
        self._annotations = annotations
        self.start()
        self.protect()
        report_memory(self, self.pods()[0], "10Mi")
        self.original = self.apply(**spec)
        self.reconcile()

    def apply(self, manager="gitops", **spec):
        advanced = {"horizontalPodAutoscalerConfig": {"behavior": QUICK_SCALE_DOWN}}
        document = keda.scaled_object(self._annotations, advanced=advanced, **spec)
        return self.call(
            "PATCH", f"{self._path}?fieldManager={manager}", document, content_type=APPLY
        ).body

    def scaled_object(self):
        return self.call("GET", self._path).body

    def reconcile(self):
        """Overwrite the HPA if it differs from the ScaledObject, as KEDA does."""
        # KEDA reads both from its cache at once. In this order, a slow read is just as harmless.
        found = self.get("horizontalpodautoscalers", keda.HPA_NAME)
        desired = keda.desired_autoscaler(self.scaled_object())
        if found is None:
            self.call("POST", self.path("horizontalpodautoscalers"), desired)
        elif found["spec"]["minReplicas"] != desired["spec"]["minReplicas"]:
            self.call("PUT", self.path("horizontalpodautoscalers", keda.HPA_NAME), desired)

    def wait_until_surged(self, eviction):
        self.wait_for_message(eviction, UNSCHEDULED)
        assert self.scaled_object()["spec"]["minReplicaCount"] == 2

    def wait_until_hpa_is_held(self):
        """Wait until only its minimum keeps the HPA from deleting the replacement."""
        self.wait_for(
            "horizontalpodautoscalers",
            keda.HPA_NAME,
            lambda hpa: "TooFewReplicas" in reasons(hpa) and hpa["status"]["desiredReplicas"] == 2,
        )

    def expect_unchanged(self):
        restored = self.scaled_object()
        assert restored["spec"] == self.original["spec"]
        assert restored["metadata"]["managedFields"] == self.original["metadata"]["managedFields"]
        assert self.course(self.before) == (1, 1), "one pod stays ready, and one is created"


def test_service_account_can_change_only_the_minimum(cluster):
    users = Users(cluster)
    path = f"/apis/{keda.API_VERSION}/namespaces/{users.namespace}/scaledobjects"
    users.call("POST", path, keda.scaled_object(minReplicaCount=1, triggers=[{"type": "cpu"}]))

    def patch(change):
        url = f"{path}/web?dryRun=All"
        return cluster.api("PATCH", url, change, identity=CONTROLLER, content_type=MERGE_PATCH)

    denied = [
        {"spec": {"triggers": [{"type": "metrics-api"}]}},
        {"spec": {"triggers": None}},
        {"spec": {"minReplicaCount": 2, "idleReplicaCount": 0}},
        {"metadata": {"annotations": {keda.PAUSED: "true"}}},
    ]
    eventually(lambda: not patch(denied[0]).ok, "the admission policy is in effect")
    for change in denied:
        assert "Usher may change nothing" in patch(change).message, change
    for minimum in (2, None):
        assert patch({"spec": {"minReplicaCount": minimum}}).ok


def test_single_replica_stays_available_and_scaled_object_ends_unchanged(cluster, tmp_path):
    scene = KedaScene(cluster, tmp_path, minReplicaCount=1, maxReplicaCount=5)
    owned = Scene(cluster, tmp_path)
    owned.start()
    autoscale(owned)
    made = owned.call("POST", owned.path("configmaps"), {"metadata": {"name": "app"}}).body
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "app", "controller": True}
    metadata = {"ownerReferences": [owner | {"uid": made["metadata"]["uid"]}]}
    owned.patch(owned.path("horizontalpodautoscalers", "web"), {"metadata": metadata})

    with controlled(cluster, tmp_path, "--surge"), repeatedly(scene.reconcile, pause=0.2):
        drain, eviction = scene.drain()
        scene.wait_until_surged(eviction)
        scene.wait_until_hpa_is_held()
        scene.open()
        scene.expect_replacement(eviction)
        scene.expect_unchanged()
        assert scene.apply(minReplicaCount=0)["spec"]["minReplicaCount"] == 0, (
            "it does not conflict"
        )

        (eviction,) = owned.ask()
        owned.expect_handover(
            eviction, "HorizontalPodAutoscaler web is controlled by ConfigMap app"
        )
        assert "ReplacingPod" not in owned.events("Deployment")
        drain.wait()


@pytest.mark.parametrize(
    ("manager", "keda_minimum", "replicas"), [("gitops", 2, 2), ("argocd-controller", 0, 1)]
)
def test_minimum_that_is_applied_during_the_surge_is_kept_unless_argo_cd_repeats_it(
    cluster, tmp_path, manager, keda_minimum, replicas
):
    def apply_hpa(minimum):
        document = {
            "apiVersion": "autoscaling/v2",
            "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": "web"},
            "spec": autoscaler_spec("web", minimum, 5),
        }
        path = plain.path("horizontalpodautoscalers", "web") + f"?fieldManager={manager}"
        plain.call("PATCH", path, document, content_type=APPLY)

    scaled = KedaScene(cluster, tmp_path, manager=manager, minReplicaCount=0)
    plain = Scene(cluster, tmp_path)
    plain.start()
    apply_hpa(1)
    with controlled(cluster, tmp_path, "--surge"), repeatedly(scaled.reconcile, pause=0.2):
        evictions = {scene: scene.ask()[0] for scene in (scaled, plain)}
        scaled.wait_until_surged(evictions[scaled])
        plain.wait_for_message(evictions[plain], UNSCHEDULED)
        assert plain.get("horizontalpodautoscalers", "web")["spec"]["minReplicas"] == 2
        scaled.apply(manager, minReplicaCount=2)
        apply_hpa(2)
        for scene in evictions:
            scene.open()
        for scene, eviction in evictions.items():
            scene.expect_replacement(eviction, replicas=replicas)
            assert scene.course(scene.before).least_ready == 1
    for document, field, minimum in (
        (scaled.scaled_object(), "minReplicaCount", keda_minimum),
        (plain.get("horizontalpodautoscalers", "web"), "minReplicas", replicas),
    ):
        owners = [each["manager"] for each in entries_owning(document["metadata"], field)]
        assert (document["spec"][field], owners) == (minimum, [manager])


def test_next_controller_restores_scaled_objects_after_a_crash(cluster, tmp_path):
    scenes = [
        KedaScene(cluster, tmp_path),
        KedaScene(cluster, tmp_path, {keda.PAUSED_SCALE_IN: "true"}, minReplicaCount=0),
        KedaScene(cluster, tmp_path, {keda.PAUSED_SCALE_OUT: "true"}, minReplicaCount=1),
    ]
    with ExitStack() as stack:
        for scene in scenes:
            stack.enter_context(repeatedly(scene.reconcile, pause=0.2))
        with Program(
            cluster, tmp_path, *NO_LEADER_ELECTION, identity=CONTROLLER
        ).killed_afterwards():
            evictions = {scene: scene.ask()[0] for scene in scenes}
            for scene, eviction in evictions.items():
                scene.wait_until_surged(eviction)
        for scene in scenes:
            scene.open()
        with running(cluster, tmp_path, *NO_LEADER_ELECTION, identity=CONTROLLER):
            for scene, eviction in evictions.items():
                scene.expect_replacement(eviction)
                scene.expect_unchanged()
