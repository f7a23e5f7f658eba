"""The recipes for requesters and responders work twice, with the permissions of the example roles.

Each second run finds the requests and Evictions that the first one has left.
"""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import mkdtemp

import pytest
import yaml

from tests.controller.program import (
    Users,
    controller,
    is_evicted,
    prepared_cluster,
    reasons,
    states,
    users,
)
from tests.docs.answer import Answer
from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT, blocks, fill_in, page, role_example, run_shell
from tests.patience import PATIENCE
from tests.skips import deselect_if
from tools.controlplane import Mode, binary_path

__all__ = ["controller", "users"]
pytestmark = pytest.mark.e2e

FAILOVER = "db.acme.io/failover"
REQUEST, FIND, WITHDRAW = blocks(page("requesters.md"), "sh")
LIST_TURNS, REPORT = Answer("responders.md", "With kubectl").blocks("sh")
CREATE = REQUEST.partition("kubectl wait")[0]
"""The request, as if its wait had been interrupted."""
COMPLETE = f"{ROOT}/examples/webhook/complete.sh {FAILOVER}"

also_with_the_oldest_kubectl = pytest.mark.parametrize(
    "kubectl",
    [
        "same-release",
        pytest.param("1.30", marks=deselect_if(lambda case: case["cluster"] is not Mode.CRD_1_34)),
    ],
)


@pytest.fixture(scope="module", params=[Mode.NATIVE, Mode.CRD_1_34, Mode.CRD], ids=str)
def cluster(request):
    with prepared_cluster(request.param, hardened=True) as cluster:
        yield cluster


class Shell:
    """Runs a page's commands as the subject of an example role, in the namespace of ``users``."""

    def __init__(self, users: Users, role: str, kubectl: str, folder: Path) -> None:
        self._namespace, self._folder = users.namespace, folder
        plane = users.cluster.plane
        own = plane.binary("kubectl")
        self._kubectl = own if kubectl == "same-release" else binary_path(f"kubectl-{kubectl}")
        manifest = self._in_namespace(role_example(role))
        plane.kubectl("apply", "-f", "-", stdin=manifest, check=True)
        _, binding = yaml.safe_load_all(manifest)
        (subject,) = binding["subjects"]
        config = json.loads(plane.kubeconfig().read_bytes())
        account = f"system:serviceaccount:{subject['namespace']}:{subject['name']}"
        config["users"][0]["user"]["as"] = account
        config["contexts"][0]["context"]["namespace"] = users.namespace
        self._kubeconfig = folder / f"{role}.kubeconfig"
        self._kubeconfig.write_text(json.dumps(config))
        can_list = "kubectl auth can-i list evictions.lifecycle.k8s.io"
        eventually(lambda: self.attempt(can_list).returncode == 0, "the role is in effect")

    def _in_namespace(self, text: str) -> str:
        text = text.replace("namespace: db", f"namespace: {self._namespace}")
        return text.replace("-n db", f"-n {self._namespace}")

    def attempt(self, script: str, **variables: str):
        script = fill_in(script, **variables)
        variables |= {"KUBECONFIG": str(self._kubeconfig), "HOME": str(self._folder)}
        folder = Path(mkdtemp(dir=self._folder))
        return run_shell(self._in_namespace(script), folder, self._kubectl.parent, **variables)

    def run(self, script: str, **variables: str) -> str:
        done = self.attempt(script, **variables)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def fail(self, script: str, **variables: str) -> str:
        """Run a script that must fail even in a shell that goes on after errors."""
        done = self.attempt(f"set +eu\n{script}", **variables)
        assert done.returncode != 0, done.stdout + done.stderr
        return done.stdout + done.stderr


@pytest.fixture
def kubectl():
    return "same-release"


@pytest.fixture
def requester(users, kubectl, tmp_path):
    return Shell(users, "requester", kubectl, tmp_path)


@pytest.fixture
def responder(users, kubectl, tmp_path):
    return Shell(users, "responder", kubectl, tmp_path)


def wait_for_turn(users, name, state="Active"):
    return users.wait_for("evictions", name, lambda found: states(found).get(FAILOVER) == state)


def request_of(pod):
    return f"drain-{pod['metadata']['uid']}"


def active_turn(responder):
    """Return the words that a reader takes from the only Active row."""
    rows = [line.split() for line in responder.run(LIST_TURNS).splitlines()]
    ((name, version),) = (row[:2] for row in rows if row[-1] == "Active")
    return {"name": name, "version": version}


@also_with_the_oldest_kubectl
def test_request_evicts_each_pod_that_has_the_name(users, requester):
    for run in (1, 2):
        pod = users.create_pod("db-0")
        requester.run(REQUEST)
        assert is_evicted(users.get("evictionrequests", request_of(pod)))
        users.wait_until_gone("pods", "db-0")
        assert f"pod-{run}-db-0" in requester.run(FIND)
    assert "not found" in requester.fail(REQUEST)


@also_with_the_oldest_kubectl
def test_request_that_has_failed_is_no_success(users, requester):
    users.create_pod("db-0", FAILOVER)
    expired = "metadata: {annotations: {usher.dev/deadline: '2020-01-01T00:00:00Z'}, "
    output = requester.fail(REQUEST.replace("metadata: {", expired))
    (request,) = users.list("evictionrequests")
    assert reasons(request) == {"DeadlineExceeded"}, output
    assert users.get("pods", "db-0") is not None


@also_with_the_oldest_kubectl
def test_withdrawal_cancels_each_attempt_and_a_new_request_evicts(users, requester, responder):
    users.create_pod("db-1", FAILOVER)
    requester.run(CREATE.replace("db-0", "db-1"))
    users.create_pod("db-0", FAILOVER)
    for run in (1, 2):
        request = requester.run(f"{CREATE}echo $request").split()[-1]
        wait_for_turn(users, f"pod-{run}-db-0")
        requester.run(WITHDRAW, request=request)
        wait_for_turn(users, f"pod-{run}-db-0", "Canceled")
    assert users.get("pods", "db-0") is not None
    assert states(users.eviction("pod-1-db-1"))[FAILOVER] == "Active"

    with ThreadPoolExecutor() as background:
        renewal = background.submit(requester.run, REQUEST.replace("30m", f"{PATIENCE:.0f}s"))
        wait_for_turn(users, "pod-3-db-0")
        responder.run(COMPLETE)
        renewal.result()
    users.wait_until_gone("pods", "db-0")
    requester.run(f"kubectl delete {request}")
    assert "not found" in requester.fail(WITHDRAW, request=request)


def test_request_can_be_applied_with_another_intent(users, requester):
    pod = users.create_pod("db-0", FAILOVER)
    requester.run(CREATE)
    requester.run(CREATE.replace("intent: Eviction", "intent: Withdrawn"))
    assert users.get("evictionrequests", request_of(pod))["spec"]["intent"] == "Withdrawn"


def test_responder_reports_for_each_pod_that_has_the_name(users, requester, responder):
    for run in (1, 2):
        users.create_pod("db-0", FAILOVER)
        requester.run(CREATE)
        wait_for_turn(users, f"pod-{run}-db-0")
        responder.run(REPORT, **active_turn(responder))
        entries = users.eviction(f"pod-{run}-db-0")["status"]["responders"]
        (entry,) = (each for each in entries if each["name"] == FAILOVER)
        assert entry["message"] == "60 percent"
        completion = REPORT.replace('"$now"', f'"{entry["heartbeatTime"]}", completionTime: "$now"')
        responder.run(completion, **active_turn(responder))
        users.wait_until_gone("pods", "db-0")


@deselect_if(lambda case: case["cluster"] is Mode.NATIVE)
def test_page_gives_the_remedy_for_each_mistake_in_a_report(users, requester, responder):
    users.create_pod("db-0", FAILOVER)
    requester.run(CREATE)
    wait_for_turn(users, "pod-1-db-0")
    responder.run(REPORT, **active_turn(responder))
    turn = active_turn(responder)
    table = Answer("responders.md", "When a report is denied").text.splitlines()
    for right, wrong, error, remedy in [
        ('heartbeatTime: "$now", ', "", "may not be decreased or removed", "if you omitted it"),
        (f"name: {FAILOVER}", "name: db.acme.io/failure", "must have exactly", "the spelling"),
    ]:
        assert error in responder.fail(REPORT.replace(right, wrong), **turn)
        assert [row for row in table if error in row and remedy in row]
