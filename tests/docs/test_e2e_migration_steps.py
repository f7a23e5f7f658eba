"""The steps of the migration to the native API and back, with the chart and two API servers."""

import re
import shutil
from types import SimpleNamespace

import pytest

from rules.model.api import API_VERSION, RESPONDERS_ANNOTATION
from tests.chart.cluster import running_cluster
from tests.chart.release import MERGE_PATCH, Release
from tests.chart.shared_release import SMALL
from tests.controller.program import states
from tests.e2e.balanced import two_api_servers
from tests.e2e.waiting import eventually
from tests.examples.shell import page
from tests.nodes.terminal import Terminal
from tools.controlplane import Mode

pytestmark = [pytest.mark.e2e, pytest.mark.needs_go]

FAILOVER = "db.acme.io/failover"
_SECTION = page("native-api.md").partition("## Migrate from CRDs")[2].partition("\n## ")[0]
TO_NATIVE, _, TO_CRDS = _SECTION.partition("### Go back to CRDs")
_API = f"/apis/{API_VERSION}/namespaces/default"
_NODE = "without-kubelet"
_PODS = "/api/v1/namespaces/default/pods"


class Migration:
    def __init__(self, cluster, servers, folder):
        self._cluster, self._servers, self._folder = cluster, servers, folder
        environment = {"KUBECONFIG": str(cluster.plane.kubeconfig()), "HOME": str(folder)}
        kubectl = cluster.plane.binary("kubectl")
        self._terminal = Terminal(SimpleNamespace(environment=environment), folder, kubectl)

    def follow(self, text, mode):
        for step in re.split(r"^\d+\. ", text, flags=re.MULTILINE)[1:]:
            if step.startswith("Restart the API servers"):
                self.restart_api_servers(mode)
            for command in re.findall(r"^ +\$ (.*)", step, re.MULTILINE):
                self._terminal.run(command)

    def restart_api_servers(self, mode):
        self._cluster.plane.mode = mode
        for server in self._servers:
            server.restart()
        shutil.rmtree(self._folder / ".kube", ignore_errors=True)

    def request(self, name):
        """Create a pod with a responder, and request its eviction."""
        responders = f'[{{"name": "{FAILOVER}", "priority": 10000}}]'
        metadata = {"name": name, "annotations": {RESPONDERS_ANNOTATION: responders}}
        spec = {"containers": [{"name": "c", "image": "c"}], "nodeName": _NODE}
        pod = self._cluster.call("POST", _PODS, {"metadata": metadata, "spec": spec})
        target = {"pod": {"name": name, "uid": pod["metadata"]["uid"]}}
        spec = {"requester": "nodes.acme.io/drain", "intent": "Eviction", "target": target}
        request = {"apiVersion": API_VERSION, "kind": "EvictionRequest", "spec": spec}
        path = f"{_API}/evictionrequests"
        self._cluster.call("POST", path, request | {"metadata": {"name": name}})

    def withdraw(self, name):
        patch = {"spec": {"intent": "Withdrawn"}}
        path = f"{_API}/evictionrequests/{name}"
        self._cluster.call("PATCH", path, patch, content_type=MERGE_PATCH)

    def intent(self, name):
        return self._cluster.call("GET", f"{_API}/evictionrequests/{name}")["spec"]["intent"]

    def await_turns(self, *pods):
        def have_turns():
            status, listed = self._cluster.plane.request("GET", f"{_API}/evictions")
            if status != 200:  # a server that has just started answers 429
                return False
            active = [each for each in listed["items"] if states(each).get(FAILOVER) == "Active"]
            return {each["spec"]["target"]["pod"]["name"] for each in active} == set(pods)

        try:
            eventually(have_turns, f"the responder works on exactly {pods}")
        except AssertionError as error:
            error.add_note(self._terminal.run("kubectl get pods,evictionrequests,evictions"))
            error.add_note(self._cluster.why())
            raise


@pytest.fixture
def migration(tmp_path_factory, tmp_path):
    with running_cluster(Mode.CRD, tmp_path_factory.mktemp("migration")) as cluster:
        cluster.call("POST", "/api/v1/nodes", {"metadata": {"name": _NODE}})
        release = Release(cluster)
        release.install(SMALL, "--wait")
        with two_api_servers(cluster.plane) as servers:
            release.await_verdicts()
            migration = Migration(cluster, servers, tmp_path)
            migration.request("open")
            migration.request("withdrawn")
            migration.await_turns("open", "withdrawn")
            yield migration


def test_open_requests_survive_both_directions_and_a_withdrawal_stays(migration):
    migration.follow(TO_NATIVE, Mode.NATIVE)
    migration.await_turns("open", "withdrawn")
    migration.withdraw("withdrawn")
    migration.await_turns("open")

    migration.follow(TO_CRDS, Mode.CRD)
    migration.await_turns("open")
    assert migration.intent("withdrawn") == "Withdrawn"


def test_requests_from_before_a_migration_that_kept_the_crds_do_not_come_back(migration):
    migration.restart_api_servers(Mode.NATIVE)
    migration.request("native")

    migration.follow(TO_CRDS, Mode.CRD)
    migration.await_turns("native")
