"""The agent's watches on a real API server. test_watches.py has their timing and their cost."""

import time

import pytest

from certs.contents import CERTIFICATE
from tests.certs.programs import CONFIGURATIONS, IDENTITY, SECRET, Site
from tests.e2e.waiting import eventually
from tests.fakes.programs.faulty_proxy import Proxy
from tools.controlplane import ControlPlane, Mode
from tools.controlplane.ports import free_port

pytestmark = pytest.mark.e2e

POLL_SECONDS = 0.25
NEVER = 10**6
ROLE = "/apis/rbac.authorization.k8s.io/v1/clusterroles/usher-certs"


@pytest.fixture(scope="module", params=[Mode.CRD_1_34, Mode.CRD])
def started(request, tmp_path_factory):
    with ControlPlane(request.param, audit=True) as plane:
        site = Site(plane, tmp_path_factory.mktemp("logs"))
        site.prepare()
        yield site


@pytest.fixture
def site(started):
    started.reset()
    yield started
    started.stop()


def start_agent(site, *flags, skipped_passes=NEVER):
    """Start a quick agent. Once it is idle, by default only a watch makes it read again."""
    prelude = f"""
from certs import watches, agent
agent.POLL_SECONDS, agent._MAX_SKIPPED_PASSES = {POLL_SECONDS}, {skipped_passes}
watches._FIRST_BACKOFF_SECONDS = watches._MAX_BACKOFF_SECONDS = 1
"""
    return site.agent(*flags, prelude=prelude)


def start_replica(site, directory):
    """Start an agent with its webhook, and wait until the agent is idle."""
    port = free_port()
    site.reset(port)
    start_agent(site, "--dir", str(directory), "--served", f"localhost:{port}", "--wait", "5s")
    webhook = site.serve(directory, port)
    eventually(lambda: site.write() == "", "the webhook answers")
    await_idle(site)
    return webhook


def await_idle(site):
    """Wait until the bundles are in sync, and the agents have skipped several passes."""
    first_seen = {}

    def is_idle():
        reads = sum(
            (each["verb"], each["requestURI"], each["user"]["username"])
            == ("get", SECRET, IDENTITY)
            for each in site.plane.audit_events()
        )
        now = time.monotonic()
        return now - first_seen.setdefault(reads, now) > 4 * POLL_SECONDS

    eventually(site.agrees, "the bundles are in sync")
    eventually(is_idle, "no agent polls")


def empty_and_await_repair(site):
    site.empty_bundles()
    eventually(site.agrees, "the bundles are repaired")


def test_agent_polls_while_a_watch_is_denied_and_stops_once_it_is_granted(site):
    def set_verbs(*verbs):
        patch = [{"op": "replace", "path": "/rules/0/verbs", "value": verbs}]
        site.call("PATCH", ROLE, patch, content_type="application/json-patch+json")

    set_verbs("get", "patch")
    try:
        agent = start_agent(site)
        denial = eventually(
            lambda: agent.line("cannot watch; polling until that works again"), "403"
        )
        assert "the permission to watch validatingwebhookconfigurations" in denial["error"]
        eventually(site.agrees, "the bundles are in sync")
        empty_and_await_repair(site)
    finally:
        set_verbs("get", "watch", "patch")
    await_idle(site)
    empty_and_await_repair(site)
    assert {line["level"] for line in agent.log()} == {"info"}


def test_periodic_read_repairs_what_a_stalled_watch_misses(site, tmp_path):
    with Proxy(site.plane) as proxy:
        kubeconfig = proxy.kubeconfig(tmp_path, IDENTITY)
        start_agent(site, "--kubeconfig", str(kubeconfig), skipped_passes=11)
        await_idle(site)
        proxy.mutes = lambda _: True
        empty_and_await_repair(site)
        assert sum(each.is_watch for each in proxy.seen) == 3, "the same watches are still open"


@pytest.mark.exhaustive
def test_agent_watches_again_after_a_restart_of_the_api_server(site, tmp_path):
    start_replica(site, tmp_path)
    site.plane.restart_apiserver()
    eventually(lambda: site.write() == "", "the API server calls the webhook")
    with site.writing() as answers:
        await_idle(site)
    assert set(answers) == {""}
    empty_and_await_repair(site)


def test_recreated_configurations_get_their_ca_bundles(site):
    start_agent(site)
    await_idle(site)
    documents = {path: site.call("GET", path) for path in CONFIGURATIONS.values()}
    for path, document in documents.items():
        site.call("DELETE", path)
        del document["webhooks"][0]["clientConfig"]["caBundle"]
        recreated = document | {"metadata": {"name": document["metadata"]["name"]}}
        site.call("POST", path.rpartition("/")[0], recreated)
        await_idle(site)
    assert site.bundles() == [set(site.held().authorities)] * 2


def test_renewal_by_another_replica_is_served_and_fails_no_call(site, tmp_path):
    webhook = start_replica(site, tmp_path)
    with site.writing() as answers:
        other = site.agent("--name", "other.example.com")  # so only this agent renews
        eventually(lambda: other.says("certificate issued"), "the other replica renews")
        eventually(lambda: webhook.says("certificate loaded"), "the webhook has the certificate")
        seen = len(answers)
        eventually(lambda: len(answers) > seen + 5, "calls go on")
    assert set(answers) == {""}
    assert (tmp_path / CERTIFICATE).read_bytes() == site.held().serving.pair.certificate


@pytest.mark.exhaustive
def test_agent_watches_again_after_a_restore_of_etcd(tmp_path):
    with ControlPlane(Mode.CRD_1_34, audit=True) as plane:
        site = Site(plane, tmp_path)
        site.prepare()
        try:
            start_replica(site, tmp_path / "certs")
            plane.back_up_etcd(tmp_path / "snapshot")
            for _ in range(5):
                empty_and_await_repair(site)
            plane.stop_apiserver()
            plane.restore_etcd(tmp_path / "snapshot")
            plane.start_apiserver()
            eventually(lambda: site.write() == "", "the API server calls the webhook")
            await_idle(site)
            empty_and_await_repair(site)
        finally:
            site.stop()
