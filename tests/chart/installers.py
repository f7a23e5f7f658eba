"""The installers that the manual offers, each with the flags that take over from another."""

import json
import shutil
from pathlib import Path
from tempfile import mkdtemp

from tests.chart.cluster import CHART, NAMESPACE, RELEASE
from tests.chart.release import Release, flags
from tests.chart.shared_release import SMALL
from tools.generate.rendering import REGISTRY

SERVER_SIDE = ("--server-side", "--force-conflicts")


def _helm(cluster, program, values, chart, *takeover):
    arguments = ("--install", RELEASE, str(chart), "--create-namespace", "--take-ownership")
    Release(cluster, program).helm("upgrade", *arguments, *takeover, *flags(SMALL | values))


def helm_4(cluster, values, chart=CHART):
    _helm(cluster, "helm", values, chart, "--force-conflicts")


def helm_3(cluster, values, chart=CHART):
    _helm(cluster, "helm-3", values, chart)


def _apply_rendered(cluster, values, chart, *style):
    version = cluster.call("GET", "/version")["gitVersion"]
    command = ("template", RELEASE, str(chart), "--skip-tests", f"--kube-version={version}")
    manifests = cluster.helm(*command, *flags(SMALL | values)).output
    cluster.plane.kubectl("create", "namespace", NAMESPACE)
    cluster.plane.kubectl("apply", *style, "-f", "-", stdin=manifests, check=True)
    _forget_helm(cluster)


def client_side(cluster, values, chart=CHART):
    _apply_rendered(cluster, values, chart)


def server_side(cluster, values, chart=CHART):
    _apply_rendered(cluster, values, chart, *SERVER_SIDE)


def argo_cd(cluster, values, chart=CHART):
    """Apply as Argo CD does, and prune Helm's gate Secret, which the manifests lack."""
    _apply_rendered(cluster, values, chart, *SERVER_SIDE, "--field-manager=argocd-controller")
    cluster.plane.kubectl("delete", "secret", "usher-gate", "-n", NAMESPACE)


def kustomize(cluster, values):
    assert not values, "Kustomize has no values"
    folder = Path(mkdtemp(dir=cluster.plane.folder))
    shutil.copytree(CHART.parent / "kustomize" / "base", folder / "base")
    overlay = {
        "resources": ["base"],
        "images": [{"name": "usher", "newName": f"{REGISTRY}/usher"}],
        "replicas": [{"name": "usher", "count": 1}],
    }
    (folder / "kustomization.yaml").write_text(json.dumps(overlay))
    cluster.plane.kubectl("apply", "-k", str(folder), check=True)
    _forget_helm(cluster)


def _forget_helm(cluster):
    selector = ("--namespace", NAMESPACE, "--selector", f"owner=helm,name={RELEASE}")
    cluster.plane.kubectl("delete", "secret", *selector, check=True)
