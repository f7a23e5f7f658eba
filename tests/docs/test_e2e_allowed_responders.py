"""Follows docs/guards.md from an empty table of responders to denials, and onboards a tenant."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from rules.pod.responder_lists import OWN_RESPONDERS
from rules.text.times import format_time
from tests.builders.grants import FLUSH, LEDGER, with_owner
from tests.builders.policy_manifests import FAILOVER, workload
from tests.builders.rollouts import template_of
from tests.chart.shared_release import SMALL, cluster, release
from tests.docs.answer import Answer, Terminal
from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT, blocks, page
from tests.rules.revising import policy

__all__ = ["cluster", "release"]
pytestmark = pytest.mark.e2e

AHEAD = FAILOVER | {"priority": 90000}
MESH = ("mesh.acme.io/drain", 95000)
TEAM = ("--as=lead", "--as-group=shop-team")


def run_step(terminal, heading):
    return "".join(terminal.run(each) for each in Answer("guards.md", heading).blocks("sh"))


def create(cluster, document, *flags):
    return cluster.plane.kubectl("create", "-f", "-", *flags, stdin=json.dumps(document))


def create_namespace(cluster, name):
    cluster.plane.kubectl("create", "namespace", name, check=True)
    cluster.plane.kubectl("create", "serviceaccount", "default", "-n", name)


def pod(namespace, *own, labels=None):
    return workload("Pod", name="new", namespace=namespace, own=own, labels=labels)


def response(cluster, document):
    run = create(cluster, document, "--dry-run=server")
    if "rule allowed-responders" not in run.stderr:
        return run.stderr if run.returncode else "nothing"
    return "a denial" if run.returncode else "a warning"


def await_responses(cluster, **expected):
    """The API server may call the previous pod for a moment after an upgrade."""
    cluster.await_rollout()
    eventually(
        lambda: {name: response(cluster, pod(name, AHEAD)) for name in expected} == expected,
        f"the namespaces get {expected}",
    )
    assert {response(cluster, pod(name, FAILOVER)) for name in expected} == {"nothing"}


def assert_only_a_cluster_policy_may_add_any_responder(cluster):
    selector = {"matchLabels": {"mesh": "true"}}
    own = policy("mesh", MESH) | {"metadata": {"name": "mesh", "namespace": "store"}}
    assert response(cluster, own) == "a denial"
    wide = policy("mesh", MESH, podSelector=selector, namespaceSelector={})
    assert create(cluster, wide).returncode == 0
    meshed = pod("store", FAILOVER, labels=selector["matchLabels"])
    eventually(
        lambda: MESH[0] in create(cluster, meshed, "--dry-run=server", "-o=json").stdout,
        "the pod is admitted with the policy's responder",
    )
    claiming = pod("store", AHEAD)
    claiming["metadata"]["annotations"][OWN_RESPONDERS] = "0"
    assert response(cluster, claiming) == "a denial"


@pytest.mark.exhaustive
def test_table_goes_from_an_audit_to_denials_with_an_exempt_namespace(cluster, release, tmp_path):
    terminal = Terminal(cluster, tmp_path)
    (table,) = (each for each in blocks(page("guards.md"), "yaml") if "# responders.yaml" in each)
    terminal.files["responders.yaml"] = table
    release.install(SMALL | {"registration.pods.policies": True})
    release.await_verdicts()
    for name, own in (("legacy", AHEAD), ("store", FAILOVER)):
        create_namespace(cluster, name)
        stored = workload("PodTemplate", name="db", namespace=name, own=[own])
        assert create(cluster, stored).returncode == 0
    await_responses(cluster, legacy="nothing", store="nothing")

    audit = run_step(terminal, "Find today's violators")
    (violation,) = (line for line in audit.splitlines() if "[allowed-responders]" in line)
    assert "legacy/db" in violation
    assert "1000-49999" in violation

    run_step(terminal, "Warn")
    await_responses(cluster, legacy="a warning", store="a warning")
    run_step(terminal, "Deny")
    await_responses(cluster, legacy="a denial", store="a denial")
    run_step(terminal, "Exempt a namespace")
    await_responses(cluster, legacy="a warning", store="a denial")
    assert_only_a_cluster_policy_may_add_any_responder(cluster)
    assert "guards skipped" not in audit
    assert create(cluster, pod("store", labels={"mesh": "true"})).returncode == 0
    assert "guards skipped: allowed-responders" in run_step(terminal, "Find today's violators")

    terminal.files["responders.yaml"] = 'webhook: {allowedResponders: {"*": null}}'
    run_step(terminal, "Warn")
    eventually(lambda: response(cluster, pod("store", FAILOVER)) == "a denial", "the key is gone")


def bind_admin(cluster):
    """No controller aggregates the role admin here, so bind its parts."""
    for level in ("admin", "edit", "view"):
        selector = f"--selector=rbac.authorization.k8s.io/aggregate-to-{level}=true"
        parts = cluster.plane.kubectl(
            "get", "clusterroles", selector, "-o=jsonpath={..metadata.name}"
        )
        for part in parts.stdout.split():
            binding = ("rolebinding", part, f"--clusterrole={part}", "--group=shop-team")
            cluster.plane.kubectl("create", *binding, "-n", "shop")


def test_onboarded_tenant_sees_evictions_and_runs_its_own_responder(cluster, release, tmp_path):
    def may(*arguments, stdin=None):
        return not cluster.plane.kubectl(*arguments, "-n", "shop", *TEAM, stdin=stdin).returncode

    def may_grant(role):
        return may("apply", "-f", "-", stdin=role)

    terminal = Terminal(cluster, tmp_path)
    release.install(SMALL)
    release.await_verdicts()
    create_namespace(cluster, "shop")
    bind_admin(cluster)
    example = (ROOT / "examples/rbac/responder.yaml").read_text()
    role = example.replace("namespace: db", "namespace: shop")
    own_policy = policy("db", wait={"atMost": "30m", "keepAvailable": True})
    eventually(lambda: may("get", "pods"), "the team administers its namespace")
    assert not may("get", "evictions")
    assert not may_grant(role)

    run_step(terminal, "Onboard a tenant")
    eventually(lambda: may_grant(role), "the team creates its responder's Role")
    assert not may_grant(role.replace("db.acme.io", "platform.acme.io"))
    assert may("get", "evictions")
    created = create(cluster, own_policy, "-n", "shop", *TEAM)
    assert created.returncode == 0, created.stderr
    assert may("get", "resourcequota", "-o=jsonpath={.items[0].metadata.name}")
    assert "No evictions" in terminal.run(f"usher status -n shop {' '.join(TEAM)}")


def install_grants(release, folder, until):
    """Install the guide's grants among a thousand others."""
    (text,) = (each for each in blocks(page("guards.md"), "yaml") if "responderGrants" in each)
    values = folder / "grants.yaml"
    values.write_text(text.replace("2027-03-01", format_time(until)))
    others = {f"other-{n}": LEDGER | {"namespaces": [f"other-{n}"]} for n in range(1000)}
    more = folder / "others.json"
    more.write_text(json.dumps({"webhook": {"responderGrants": others}}))
    release.install(SMALL | {"enforce.allowed-responders": "deny"}, f"--values={values},{more}")
    release.await_verdicts()


@pytest.mark.exhaustive
def test_guides_grants_go_from_a_warning_to_their_removal(cluster, release, tmp_path):
    def kubectl(*arguments):
        return cluster.plane.kubectl(*arguments, "-n", "payments", check=True)

    def ledger(kind, name):
        labels = {"app": "ledger"}
        spec = {"replicas": 0, "selector": {"matchLabels": labels}} if kind == "Deployment" else {}
        return workload(kind, name=name, namespace="payments", labels=labels, own=[AHEAD], **spec)

    nightly = ledger("CronJob", "nightly")
    nightly["spec"]["schedule"] = "@yearly"
    template_of(nightly)["spec"]["restartPolicy"] = "Never"
    workloads = [ledger("Deployment", "ledger"), nightly]
    for name in ("payments", "team-a"):
        create_namespace(cluster, name)
    install_grants(release, tmp_path, datetime.now(UTC) + timedelta(days=7))
    created = create(cluster, {"apiVersion": "v1", "kind": "List", "items": workloads})
    assert (created.returncode, "which expires at" in created.stderr) == (0, True), created.stderr
    assert response(cluster, pod("team-a", FLUSH)) == "nothing"
    assert response(cluster, pod("payments", FLUSH)) == "a denial"

    release.upgrade({"webhook.responderGrants.ledger-migration.until": "2001-01-01"})
    cluster.await_rollout()
    new = ledger("Deployment", "new")
    eventually(lambda: response(cluster, new) == "a denial", "the grant has expired")
    assert "which expired at" in kubectl("set", "image", "deployment/ledger", "c=new").stderr
    assert "which expired at" in kubectl("rollout", "restart", "deployment/ledger").stderr
    kubectl("scale", "deployment/ledger", "--replicas=1")
    assert response(cluster, ledger("Pod", "bare")) == "a denial"
    replacement = with_owner(ledger("Pod", "replacement"))
    assert response(cluster, replacement) == "a warning"

    terminal = Terminal(cluster, tmp_path)
    assert "ledger-migration" in terminal.run("usher audit -n payments", exit_code=1)
    assert "expiring-grant" in terminal.run("usher check -n payments || true")
    kubectl("create", "job", "tonight", "--from=cronjob/nightly", "--dry-run=server")

    run_step(terminal, "When a grant ends")
    another = with_owner(ledger("Pod", "another"))
    eventually(lambda: response(cluster, another) == "a denial", "the grant is removed")
