"""A cluster has one Usher, also if the installer takes ownership of objects, as Flux does."""

import json
import subprocess

import pytest

from tests.chart.cluster import CHART, HELM_VERSIONS, NAMESPACE, RELEASE, Cluster, running_cluster
from tests.chart.drain import Drain
from tests.chart.holds import NO_DIALING
from tests.chart.installers import helm_4, kustomize
from tests.chart.release import Release, flags
from tests.chart.released import CHART_CB082FC9
from tests.chart.shared_release import SMALL
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tools.controlplane import ControlPlane, Mode

pytestmark = pytest.mark.e2e

_FLUX_NAME = f"{NAMESPACE}-{RELEASE}"
_TAKEOVER = ("--take-ownership", "--force-conflicts")


def relabeling_kustomize(cluster, values):
    """Overwrite the instance label, as a kustomization's ``labels`` can."""
    kustomize(cluster, values)
    label = ("validatingwebhookconfiguration", RELEASE, "app.kubernetes.io/instance=platform")
    cluster.plane.kubectl("label", "--overwrite", *label, check=True)


@pytest.mark.parametrize(
    ("installer", "has_url"),
    [
        pytest.param(helm_4, False, id="helm"),
        pytest.param(helm_4, True, id="url", marks=pytest.mark.exhaustive),
        pytest.param(kustomize, False, id="kustomize", marks=pytest.mark.exhaustive),
        pytest.param(relabeling_kustomize, False, id="relabeled", marks=pytest.mark.exhaustive),
    ],
)
def test_second_release_is_refused_with_the_names_of_the_first(installer, has_url, tmp_path):
    """No pod runs, and no webhook is called."""
    advice = (
        f"releaseName: {RELEASE}, targetNamespace: {NAMESPACE} and storageNamespace: {NAMESPACE}"
    )
    with ControlPlane(Mode.CRD_1_34, hardened=True, extra_arguments=NO_DIALING) as plane:
        cluster = Cluster(plane, tmp_path)
        values = {"webhook.url": f"https://localhost:{plane.port}"} if has_url else {}
        installer(cluster, values)
        for program in HELM_VERSIONS:
            for name, namespace in ((_FLUX_NAME, NAMESPACE), (RELEASE, "default")):
                command = ("install", name, str(CHART), "-n", namespace, "--take-ownership")
                refused = cluster.helm(*command, *flags({}), program=program, check=False)
                assert refused.status == 1
                assert advice in refused.errors
                assert "#if-you-deleted-the-namespace-without-uninstalling" in refused.errors
        helm_4(cluster, values)
        assert len(cluster.call("GET", "/apis/apps/v1/deployments")["items"]) == 1


@pytest.mark.exhaustive
def test_upgrade_is_refused_beside_another_release_but_not_for_a_changed_label(tmp_path):
    with ControlPlane(Mode.CRD_1_34, hardened=True, extra_arguments=NO_DIALING) as plane:
        cluster = Cluster(plane, tmp_path)
        helm_4(cluster, {})
        label = ("validatingwebhookconfiguration", RELEASE, "app.kubernetes.io/instance=platform")
        assert plane.kubectl("label", "--overwrite", *label).returncode == 0
        upgrade = ("upgrade", RELEASE, str(CHART), "--reuse-values", "--dry-run=server", *_TAKEOVER)
        assert cluster.helm(*upgrade).status == 0
        cluster.helm("install", _FLUX_NAME, str(CHART_CB082FC9), *_TAKEOVER, *flags({}))
        errors = cluster.helm(*upgrade, check=False).errors
        assert "#usher-is-installed-twice" in errors
        assert "releaseName" not in errors  # Flux would uninstall a renamed release


def _problems(cluster):
    kubeconfig = f"--kubeconfig={cluster.plane.kubeconfig()}"
    command = (*usher_command(), "check", "-o", "json", kubeconfig)
    run = subprocess.run(command, capture_output=True, text=True, check=False)
    return {each["name"] for each in json.loads(run.stdout)["problems"]}


@pytest.mark.exhaustive
def test_check_reports_a_second_release_until_it_is_removed_as_documented(tmp_path):
    """The second release has a chart from before the refusal."""
    with running_cluster(Mode.CRD_1_34, tmp_path, arguments=NO_DIALING) as cluster:
        helm_4(cluster, {})
        cluster.await_rollout()
        cluster.helm(
            "install", _FLUX_NAME, str(CHART_CB082FC9), *_TAKEOVER, *flags(SMALL), "--wait"
        )
        eventually(lambda: "several-controllers" in _problems(cluster), "both controllers lead")

        cluster.helm("uninstall", _FLUX_NAME)
        Release(cluster).upgrade({}, *_TAKEOVER)
        eventually(lambda: not _problems(cluster), "no problem is left")
        Drain(cluster).start_responder()
