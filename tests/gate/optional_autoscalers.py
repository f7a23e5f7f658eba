"""The real VPA updater and Karpenter. Only ``make test-autoscalers`` collects this file.

Karpenter has no flag for its listen addresses, so that target uses a network namespace.
"""

from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.gate.karpenter import running
from tests.gate.replicas import WITH_RESPONDER, Replicas
from tests.gate.scheduled_cluster import cluster

__all__ = ["cluster"]


def recommend_more_cpu(replicas: Replicas) -> None:
    """Create a VPA, and write the status that the recommender would."""
    version = "autoscaling.k8s.io/v1"
    path = f"/apis/{version}/namespaces/{replicas.namespace}/verticalpodautoscalers"
    spec = {
        "targetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
        "updatePolicy": {"updateMode": "Recreate"},
    }
    kind = {"apiVersion": version, "kind": "VerticalPodAutoscaler"}
    replicas.call("POST", path, {**kind, "metadata": {"name": "web"}, "spec": spec})
    bounds = {bound: {"cpu": "1"} for bound in ("lowerBound", "target", "upperBound")}
    recommendation = {"containerRecommendations": [{"containerName": "c", **bounds}]}
    replicas.patch(f"{path}/web/status", {"status": {"recommendation": recommendation}})


def test_vpa_updater_evicts_only_the_pod_whose_responder_finished(cluster: Cluster) -> None:
    control, guarded = Replicas(cluster, 4, {}), Replicas(cluster, 4, WITH_RESPONDER)
    flags = (
        *(f"--kubeconfig={cluster.plane.kubeconfig()}", "--address=127.0.0.1:0"),
        *("--use-admission-controller-status=false", "--updater-interval=5s"),
    )
    with running(cluster, "vpa-updater", *flags):
        recommend_more_cpu(control)
        recommend_more_cpu(guarded)
        eventually(lambda: len(control.evicted()) >= 2, "half of the control is evicted")
        eventually(lambda: guarded.evictions_called(429).total() >= 8, "two cycles are held")
        assert guarded.evicted() == set()
        pod = guarded.finish_only_turn()
        assert eventually(guarded.evicted, "the updater evicts a pod") == {pod}


def create_node_pool(cluster: Cluster) -> None:
    reference = {"group": "karpenter.kwok.sh", "kind": "KWOKNodeClass", "name": "default"}
    linux = {"key": "kubernetes.io/os", "operator": "In", "values": ["linux"]}
    spec = {
        "template": {"spec": {"nodeClassRef": reference, "requirements": [linux]}},
        "disruption": {"consolidateAfter": "Never"},
    }
    for each in (
        {"apiVersion": "karpenter.kwok.sh/v1alpha1", "kind": "KWOKNodeClass"},
        {"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "spec": spec},
    ):
        document = {**each, "metadata": {"name": "default"}}
        created = cluster.kubectl("default", "create", "-f", "-", document=document)
        assert created.returncode == 0, created.stderr


def test_karpenter_removes_a_node_only_after_the_responder(cluster: Cluster) -> None:
    def delete_node(annotations: dict[str, str]) -> tuple[Replicas, str]:
        pool = {"karpenter.sh/nodepool": "default"}
        replicas = Replicas(cluster, 1, annotations, nodeSelector=pool)
        node = f"/api/v1/nodes/{replicas.list('pods')[0]['spec']['nodeName']}"
        replicas.call("DELETE", node)
        return replicas, node

    with running(cluster, "karpenter", "--disable-leader-election"):
        create_node_pool(cluster)
        control, node = delete_node({})
        eventually(lambda: cluster.api("GET", node).code == 404, "the control's node is removed")

        guarded, node = delete_node(WITH_RESPONDER)
        eventually(lambda: guarded.evictions_called(429).total() >= 2, "Karpenter retries")
        assert cluster.api("GET", node).ok
        assert guarded.evicted() == set()
        pod = guarded.finish_only_turn()
        eventually(lambda: cluster.api("GET", node).code == 404, "the node is removed")
        assert guarded.evicted() == {pod}
        assert control.evicted()
        assert not control.evictions_called(429)
