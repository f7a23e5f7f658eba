"""The commands of docs/admission-webhook.md, as typed, with the real chart."""

import shlex
from types import SimpleNamespace

import pytest

from tests.chart.cluster import running_cluster
from tests.chart.release import flags
from tests.chart.shared_release import SMALL
from tests.docs.webhook_guide import follow_guide
from tests.nodes.terminal import Terminal
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

_PATIENT = {
    "registration.validating.timeoutSeconds": 30,
    "registration.mutating.timeoutSeconds": 30,
    "probes.readiness.failureThreshold": 30,
}
"""For a loaded machine. tests/nodes runs the page without further values."""


@pytest.fixture(params=[Mode.CRD_1_34, Mode.CRD], ids=str)
def cluster(tmp_path_factory, request):
    folder = tmp_path_factory.mktemp("guide")
    with running_cluster(request.param, folder, restricted=True) as cluster:
        yield cluster


def test_webhook_guide_works_from_install_to_cleanup(cluster, tmp_path):
    environment = {"KUBECONFIG": str(cluster.plane.kubeconfig()), "HOME": str(tmp_path)}
    kubectl = cluster.plane.binary("kubectl")
    terminal = Terminal(SimpleNamespace(environment=environment), tmp_path, kubectl)
    follow_guide(terminal, shlex.join(flags(SMALL | _PATIENT)))
