"""Installs, upgrades and uninstalls the chart with Helm 3 and 4, with containers as processes."""

import json
from typing import Final

import pytest

from tests.chart.cluster import CHART, HELM_VERSIONS, NAMESPACE, RELEASE, documents
from tests.chart.release import SECRET, Release, flags
from tests.chart.shared_release import SMALL, WEBHOOK_DOWN, cluster, release
from tests.e2e.waiting import eventually

__all__ = ["cluster", "release"]
pytestmark = pytest.mark.e2e

_CAUSES: Final = (
    'The Eviction "pod-1-web-0" is invalid:',
    "* status.targetResponders[0].state: Invalid value",
    "* status.responders[0].completionTime: Forbidden",
)


def _helm_versions(*, in_ci: str) -> pytest.MarkDecorator:
    marks = {each: () if each == in_ci else pytest.mark.exhaustive for each in HELM_VERSIONS}
    versions = [pytest.param(each, marks=marks[each]) for each in HELM_VERSIONS]
    return pytest.mark.parametrize("release", versions, indirect=True)


@pytest.mark.exhaustive  # tests/nodes follows the quick start from install to uninstall
@pytest.mark.parametrize("release", HELM_VERSIONS, indirect=True)
def test_chart_can_be_installed_uninstalled_and_reinstalled(release: Release) -> None:
    assert "0 chart(s) failed" in release.helm("lint", "--strict", str(CHART)).text
    release.install(SMALL, "--wait")
    release.await_verdicts()
    refusal = release.report_too_early().errors
    assert [text for text in _CAUSES if text not in refusal] == [], refusal
    before = _bundles(release)

    # Upgrade after the CA injection: Helm does not own caBundle, and new webhooks get it too.
    more = {"registration.validating.timeoutSeconds": 7, "registration.pods.policies": True}
    release.upgrade(more, "--wait")
    assert release.webhooks()["validate.usher.dev"]["timeoutSeconds"] == 7
    assert "pods.mutate.usher.dev" in release.webhooks()
    assert _bundles(release).items() >= before.items()
    eventually(release.is_trusted, "the new webhooks are trusted")

    release.helm("rollback", RELEASE, "1", "--wait", "--timeout", "10m")
    assert release.webhooks()["validate.usher.dev"]["timeoutSeconds"] == 5
    assert _bundles(release) == before
    assert release.await_verdicts().status != 0

    assert "Succeeded" in release.helm("test", RELEASE, "--timeout", "10m").output

    release.uninstall()
    eventually(release.is_gone, "nothing judges any more")
    assert release.is_free()
    assert release.definitions() == {"lifecycle.k8s.io", "usher.dev"}
    assert release.cluster.exists(SECRET), "what is not rendered is not removed"

    # The new release adopts what was kept: the CRDs with their objects, and the Secret with its CA.
    release.install(SMALL, "--wait")
    release.await_verdicts()
    assert _bundles(release) == before


def _bundles(release: Release) -> dict[str, str]:
    eventually(lambda: all(release.bundles()), "all have bundles")
    return {name: hook["clientConfig"]["caBundle"] for name, hook in release.webhooks().items()}


@pytest.mark.exhaustive
def test_audit_install_denies_nothing_until_audit_is_turned_off(release: Release) -> None:
    """The API server calls the webhook by URL, as in clusters where it cannot reach Services."""
    cluster = release.cluster
    url = f"https://{cluster.address}"
    release.install({**SMALL, "audit": True, "webhook.url": url}, "--wait")
    assert release.webhooks()["validate.usher.dev"]["clientConfig"]["url"] == f"{url}/validate"
    (pod,) = cluster.pods()
    name = pod["metadata"]["name"]

    def is_audited() -> bool:
        assert release.lie().status == 0
        return '"rules":["requester-identity"' in cluster.log(name, "webhook")

    eventually(is_audited, "the webhook tells what it would have denied")
    release.upgrade({"audit": False}, "--wait")
    release.await_verdicts()


@_helm_versions(in_ci="helm-3")
def test_uninstall_without_running_pods_unblocks_writes(release: Release) -> None:
    cluster = release.cluster
    release.install({**SMALL, "replicas": 2}, "--wait")
    release.await_verdicts()
    with cluster.paused_kubelet():
        # The kubelet neither reports nor cleans up, as when nodes are lost.
        cluster.kill_containers()
        eventually(lambda: WEBHOOK_DOWN in release.write(), "there is nobody to ask")
        release.uninstall()
        assert release.configurations() == []
        eventually(release.is_free, "Evictions can be written")
        assert cluster.pods() != []


def test_deleting_webhook_configurations_recovers_from_a_deleted_namespace(
    release: Release,
) -> None:
    cluster = release.cluster
    release.install(SMALL, "--wait")
    release.await_verdicts()
    cluster.plane.kubectl("delete", "namespace", NAMESPACE, "--wait=true", check=True)
    assert WEBHOOK_DOWN in release.write()
    kinds = "validatingwebhookconfiguration,mutatingwebhookconfiguration"
    cluster.plane.kubectl("delete", kinds, RELEASE, check=True)
    eventually(release.is_free, "Evictions can be written")
    # The leftovers do not block a new release.
    release.install(SMALL, "--wait")
    release.await_verdicts()


@pytest.mark.exhaustive
def test_rendered_manifests_install_and_uninstall_with_kubectl(release: Release) -> None:
    cluster = release.cluster
    text = release.helm(*("template", RELEASE, str(CHART), "--skip-tests"), *flags(SMALL)).output

    def apply() -> None:
        run = cluster.plane.kubectl(
            "apply", "--server-side", "-n", NAMESPACE, "-f", "-", stdin=text
        )
        assert run.returncode == 0, run.stderr

    cluster.plane.kubectl("create", "namespace", NAMESPACE)
    apply()
    cluster.await_rollout()
    release.await_verdicts()
    before = _bundles(release)
    apply()  # no conflict with the owner of caBundle
    assert _bundles(release) == before
    run = cluster.plane.kubectl("delete", "-n", NAMESPACE, "-f", "-", "--wait=false", stdin=text)
    assert run.returncode == 0, run.stderr
    eventually(release.is_gone, "nothing is left")
    eventually(lambda: release.definitions() == set(), "kubectl keeps no definitions")


def test_kustomize_base_installs_and_uninstalls_as_documented(release: Release) -> None:
    """With the commands of its README."""
    cluster, base = release.cluster, CHART.parent / "kustomize" / "base"

    def kubectl(*arguments: str) -> None:
        run = cluster.plane.kubectl(*arguments)
        assert run.returncode == 0, run.stderr

    kubectl("apply", "-k", str(base))
    cluster.await_rollout()
    release.await_verdicts()
    before = _bundles(release)
    kubectl("apply", "-k", str(base))
    assert _bundles(release) == before
    parts = ("webhooks", "workload", "rights", "namespace")
    kubectl("delete", *(f"-f={base}/{part}.yaml" for part in parts))
    eventually(release.is_free, "Evictions can be written")
    kubectl("delete", f"-f={base}/definitions.yaml")


def test_rendering_is_deterministic_and_has_no_secret_or_ca_bundle(release: Release) -> None:
    texts = {release.helm("template", RELEASE, str(CHART), *flags({})).output for _ in "ab"}
    assert len(texts) == 1
    for each in documents(texts.pop()):
        assert each["kind"] != "Secret"
        assert "caBundle" not in json.dumps(each.get("webhooks", []))
