"""One installer takes over from another, with the chart's pods running and a pod held."""

import base64

import pytest

from tests.chart.cluster import NAMESPACE, running_cluster
from tests.chart.drain import Drain
from tests.chart.holds import NO_DIALING
from tests.chart.installers import argo_cd, client_side, helm_3, helm_4, kustomize, server_side
from tests.chart.release import Release
from tests.chart.released import CHART_A20CA2D8
from tests.e2e.waiting import eventually
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

_OWN_SECRET = {"registration.gate.secret": "s3cret" * 6}


@pytest.fixture
def cluster(tmp_path):
    """A new cluster for each test, because installers leave their field managers behind."""
    with running_cluster(Mode.CRD_1_34, tmp_path, arguments=NO_DIALING) as cluster:
        yield cluster


def _sequence(*installers, marks=pytest.mark.exhaustive):
    return pytest.param(installers, id="-".join(each.__name__ for each in installers), marks=marks)


@pytest.mark.parametrize(
    "installers",
    [
        _sequence(helm_4, argo_cd, helm_4, marks=()),
        _sequence(helm_4, client_side, helm_3, server_side, kustomize, helm_4),
        _sequence(helm_3, kustomize, server_side, helm_3, client_side),
        _sequence(kustomize, helm_3, kustomize, client_side, kustomize),
        _sequence(client_side, helm_4, server_side, client_side, server_side, helm_4, kustomize),
    ],
)
def test_switching_the_install_tool_keeps_holds_and_responders_still_start(cluster, installers):
    first, *others = installers
    first(cluster, {})
    drain = Drain(cluster)
    held = drain.start_responder()
    for installer in others:
        drain.take_over(held, installer, {})


@pytest.mark.exhaustive
def test_switching_the_install_tool_can_set_and_remove_a_custom_gate_secret(cluster):
    server_side(cluster, {})
    drain = Drain(cluster)
    held = drain.start_responder()
    for installer, values in ((helm_3, _OWN_SECRET), (argo_cd, {}), (helm_4, _OWN_SECRET)):
        drain.take_over(held, installer, values)
        gate = Release(cluster).webhooks()["start.gate.usher.dev"]["clientConfig"]["service"]
        assert ("s3cret" in gate["path"]) == bool(values)


@pytest.mark.exhaustive
def test_switching_the_install_tool_keeps_holds_without_the_certificate_agent(cluster):
    """Helm has generated a secret, and the rendered manifests need one of their own."""
    helm_4(cluster, {})
    cluster.await_rollout()
    issued = cluster.call("GET", f"/api/v1/namespaces/{NAMESPACE}/secrets/usher-tls")
    own = {"metadata": {"name": "own"}, "type": issued["type"], "data": issued["data"]}
    Release(cluster).uninstall()
    cluster.call("POST", f"/api/v1/namespaces/{NAMESPACE}/secrets", own)
    bundle = base64.b64decode(issued["data"]["ca.crt"]).decode()
    values = {
        "certificates.source": "secret",
        "certificates.existingSecret": {"name": "own", "caBundle": bundle},
    }
    helm_4(cluster, values)
    drain = Drain(cluster)
    held = drain.start_responder()
    drain.take_over(held, argo_cd, values | _OWN_SECRET)
    drain.take_over(held, helm_4, values)


@pytest.mark.parametrize(
    "installers",
    [
        _sequence(helm_4, server_side),
        _sequence(helm_3, client_side),
        _sequence(server_side, helm_4),
        _sequence(client_side, helm_3),
    ],
)
@pytest.mark.old_upgrade
def test_upgrade_repairs_the_mismatched_gate_secrets_left_by_version_0_6(cluster, installers):
    drain = Drain(cluster)
    for installer in installers:
        installer(cluster, {}, CHART_A20CA2D8)
        cluster.await_rollout()
    eventually(drain.has_wrong_secret, "the takeover leaves two secrets")
    installers[-1](cluster, {})
    drain.start_responder()
