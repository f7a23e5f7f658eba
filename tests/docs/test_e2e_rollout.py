"""Three tenants go through the rollout in docs/guards.md, with the page's own commands."""

import json
import re
import shlex
import shutil
import subprocess
from urllib.request import ProxyHandler, build_opener

import pytest
import yaml

from tests.chart.cluster import running_cluster
from tests.chart.release import flags
from tests.chart.shared_release import SMALL, release
from tests.controlplane.availability import skip_or_fail
from tests.docs.answer import Terminal
from tests.docs.rollout import FILES, PAGE, TENANTS
from tests.docs.webhook_guide import transcript
from tests.e2e.objects import REQUESTER, pod, request
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks
from tests.patience import PATIENCE
from tools.controlplane import Mode

__all__ = ["release"]
pytestmark = pytest.mark.e2e

(UPGRADE,) = (block.removeprefix("$ ") for block in blocks(PAGE, "console"))
WITHDRAWAL = json.dumps({"spec": {"intent": "Withdrawn"}})
RESPONSES = {
    "1-audit.yaml": ["nothing", "nothing", "nothing"],
    "2-tenants.yaml": ["a denial", "a denial", "a warning"],
    "3-deny.yaml": ["a denial", "a denial", "a warning"],
}
"""What each tenant gets for a requester name that it may not use."""
MAY_EVICT = {
    "apiGroups": ["", "lifecycle.k8s.io"],
    "resources": ["pods/eviction", "evictionrequests"],
    "verbs": ["create"],
}
MAY_USE_NAME = {
    "apiGroups": ["lifecycle.k8s.io"],
    "resources": ["evictionrequesters"],
    "resourceNames": [REQUESTER],
    "verbs": ["request"],
}


@pytest.fixture(params=[Mode.CRD_1_34, Mode.CRD], ids=str)
def cluster(tmp_path_factory, request):
    with running_cluster(request.param, tmp_path_factory.mktemp("rollout"), audit=True) as cluster:
        yield cluster


class Tenant:
    """A namespace with a pod, and an operator that requests the pod's eviction."""

    def __init__(self, cluster, name):
        self.name, self.operator = name, f"system:serviceaccount:{name}:operator"
        self._plane = cluster.plane
        self.kubectl("create", "namespace", name, check=True)
        self.kubectl("create", "serviceaccount", "default")
        cluster.call("POST", "/api/v1/nodes", {"metadata": {"name": name}})  # it has no kubelet
        created = cluster.call("POST", f"/api/v1/namespaces/{name}/pods", pod(nodeName=name))
        self._uid = created["metadata"]["uid"]
        assert self.grant("evict", MAY_EVICT, self.operator) == ""

    def kubectl(self, *arguments, **options):
        return self._plane.kubectl(*arguments, "-n", self.name, **options)

    def grant(self, name, rule, user, *impersonation):
        """Create and bind a Role, and return kubectl's errors."""
        role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role"}
        role |= {"metadata": {"name": name}, "rules": [rule]}
        created = self.kubectl("create", "-f", "-", *impersonation, stdin=json.dumps(role))
        binding = ("create", "rolebinding", name, f"--role={name}", f"--user={user}")
        return created.stderr or self.kubectl(*binding, *impersonation).stderr

    def manifest(self, requester=REQUESTER):
        document = request()
        document["spec"]["requester"] = requester
        document["spec"]["target"]["pod"]["uid"] = self._uid
        return json.dumps(document)

    def request(self, requester=REQUESTER):
        create = ("create", "--dry-run=server", "-f", "-", "--as", self.operator)
        return self.kubectl(*create, stdin=self.manifest(requester))

    def response(self, requester=REQUESTER):
        run = self.request(requester)
        if "rule requester-identity" not in run.stderr:
            return run.stderr or "nothing"
        return "a denial" if run.returncode else "a warning"


def script_with(text):
    (script,) = (each for each in blocks(PAGE, "sh") if text in each)
    return script


def logged_violators(cluster):
    """Run the page's command. The fake kubelet does not serve ``kubectl logs``."""
    script = script_with("kubectl logs")
    log = "".join(cluster.log(each["metadata"]["name"], "webhook") for each in cluster.pods())
    printed = subprocess.check_output(
        ["bash", "-c", script.partition("|")[2]], input=log, text=True
    )
    return {line.split("\t")[1] for line in printed.splitlines()}


def counted_namespaces(cluster):
    (own,) = cluster.pods()
    url = f"http://{own['status']['podIP']}:8080/metrics"
    with build_opener(ProxyHandler({})).open(url, timeout=PATIENCE) as response:
        text = response.read().decode()
    return set(re.findall(r'guard="requester-identity",resource_namespace="(.*?)"', text))


def assert_only_violator(cluster, tenants, late):
    eventually(lambda: late.request() and logged_violators(cluster), "the new pod is called")
    assert [tenant.request().returncode for tenant in tenants] == [0, 0, 0]
    assert logged_violators(cluster) == {late.operator}
    assert counted_namespaces(cluster) == {late.name}


def assert_grant_needs_a_cluster_administrator(late):
    rule = yaml.safe_load(re.search(r"{apiGroups.*\]}", late.request().stderr)[0])
    # No controller aggregates the role admin here, so bind its parts.
    for level in ("admin", "edit", "view"):
        selector = f"--selector=rbac.authorization.k8s.io/aggregate-to-{level}=true"
        parts = late.kubectl("get", "clusterroles", selector, "-o=jsonpath={..metadata.name}")
        for part in parts.stdout.split():
            late.kubectl("create", "rolebinding", part, f"--clusterrole={part}", "--user=lead")

    def grant_as_tenant():
        return late.grant("name", rule, late.operator, "--as=lead")

    eventually(lambda: "not currently held" in grant_as_tenant(), "RBAC prevents the escalation")
    assert late.grant("delegation", rule, "lead") == ""
    eventually(lambda: grant_as_tenant() == "", "the tenant passes the name on")
    eventually(lambda: late.response() == "nothing", "the violation ends")


def assert_commands_show_a_denied_withdrawal(cluster, terminal, tenant):
    """Withdrawals have a webhook of their own."""
    tenant.kubectl(
        "create", "-f", "-", "--as", tenant.operator, stdin=tenant.manifest(), check=True
    )
    may_patch = MAY_EVICT | {"resources": ["evictionrequests"], "verbs": ["get", "patch"]}
    assert tenant.grant("patch", may_patch, "stranger") == ""
    withdraw = ("patch", "evictionrequest/drain-web-0", "--type=merge", "--as=stranger")
    eventually(
        lambda: "requester-identity" in tenant.kubectl(*withdraw, "-p", WITHDRAWAL).stderr,
        "the withdrawal is denied",
    )
    eventually(lambda: "stranger" in logged_violators(cluster), "the log has the denial")

    def audited():
        complete_lines = (cluster.plane.folder / "audit.log").read_text().rpartition("\n")[0]
        terminal.files["audit.log"] = complete_lines
        return terminal.run(script_with("audit.log")).splitlines()

    row = f"stranger\t{tenant.name}\tdrain-web-0\tpatch\tdeny\trequester-identity"
    eventually(lambda: row in audited(), "the audit log has the denial")


def assert_command_shows_a_mistyped_namespace(terminal):
    script = script_with("enforceIn")
    assert "NotFound" not in terminal.run(script)
    terminal.files["typo.yaml"] = "enforceIn: {taem-d: {eviction-right: deny}}"
    terminal.run(UPGRADE.replace("1-audit.yaml", "typo.yaml"))
    assert '(NotFound): namespaces "taem-d"' in terminal.run(script, exit_code=123)


def test_two_tenants_reach_deny_while_the_third_stays_at_warn(cluster, release, tmp_path):
    if not shutil.which("jq"):
        skip_or_fail("jq is not installed")
    terminal = Terminal(cluster, tmp_path)
    terminal.files |= FILES
    (install, _), *_ = transcript("Install")
    assert "gate=off,audit=true" in install
    terminal.run(f"{install} {shlex.join(flags(SMALL))}")
    *ready, late = tenants = [Tenant(cluster, name) for name in TENANTS]
    for tenant in ready:
        assert tenant.grant("name", MAY_USE_NAME, tenant.operator) == ""

    assert FILES.keys() == RESPONSES.keys()
    for step, responses in RESPONSES.items():
        terminal.run(UPGRADE.replace("1-audit.yaml", step))
        cluster.await_rollout()
        eventually(lambda: len(cluster.pods()) == 1, "the previous pod is gone")
        assert_only_violator(cluster, tenants, late)
        assert [tenant.response("other.acme.io/drain") for tenant in tenants] == responses, step
        assert logged_violators(cluster) == {tenant.operator for tenant in tenants}
    assert release.webhooks()["validate.usher.dev"]["failurePolicy"] == "Fail"
    assert release.await_verdicts().status, "a namespace without modes of its own denies"
    assert "gate.usher.dev" not in release.webhooks(), "the installation's values are kept"
    assert_grant_needs_a_cluster_administrator(late)
    assert_commands_show_a_denied_withdrawal(cluster, terminal, ready[0])
    assert_command_shows_a_mistyped_namespace(terminal)
