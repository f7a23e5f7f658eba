"""Any text reaches the status on a real API server, and a rejected report stalls no turn."""

import json
from contextlib import contextmanager

import pytest
from kubernetes_asyncio import client
from usher_responder import connect

from examples import kopf_responder
from rules.model.api import EVICTOR
from tests.controller.program import states
from tests.e2e.waiting import eventually
from tests.examples.responding import NAME, responding

pytestmark = pytest.mark.e2e

EVICTION = "pod-1-db-0"
TEXT = '🚀 𠮷田 \x00\x1b[0m\t\n\x7f â\x80\x94 \x85 \u2028 \u2029 \ufeff\ufffe\uffff \U0010ffff \\".'


@contextmanager
def admission_policy(database, rule, expression, message):
    """Deny the requests of the namespace that match ``rule``, unless ``expression`` holds."""
    name = database.namespace
    header = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": name}}
    constraints = {
        "resourceRules": [{"apiVersions": ["*"], "operations": ["*"], **rule}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": name}},
    }
    specs = {
        "ValidatingAdmissionPolicy": {
            "matchConstraints": constraints,
            "validations": [{"expression": expression, "message": message}],
        },
        "ValidatingAdmissionPolicyBinding": {"policyName": name, "validationActions": ["Deny"]},
    }
    items = [header | {"kind": kind, "spec": spec} for kind, spec in specs.items()]
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    database.cluster.plane.kubectl("create", "-f", "-", stdin=text, check=True)
    try:
        yield
    finally:
        database.cluster.plane.kubectl("delete", "-f", "-", stdin=text, check=True)


def test_output_of_a_responders_command_is_stored_unchanged(database):
    (database.folder / "output").write_text(TEXT, encoding="utf-8")
    database.request(database.create_pod("db-0", NAME), "drain")
    with responding(database, database.script("cat output")):
        database.wait_for_reason("evictions", EVICTION, "PodDeleted")
    assert database.entry(EVICTION)["message"] == f"Drained: {TEXT}"


async def test_report_of_the_kopf_example_is_stored_unchanged(database):
    database.request(database.create_pod("db-0", NAME), "drain")
    eviction = database.wait_for("evictions", EVICTION, kopf_responder.is_active)
    async with connect(database.kubeconfig(NAME)) as connection:
        api = client.CustomObjectsApi(connection)
        await kopf_responder.report(api, eviction, f"{TEXT * 5}\udce9")
    assert database.entry(EVICTION)["message"] == f"{TEXT * 5}?"


def test_turn_completes_although_a_policy_rejects_its_message(database):
    rule = {"apiGroups": ["lifecycle.k8s.io"], "resources": ["evictions/status"]}
    expression = "object.status.responders.all(r, !r.?message.orValue('').contains('taboo'))"
    database.request(database.create_pod("db-0", NAME), "drain")
    database.wait_for("evictions", EVICTION, lambda found: states(found).get(NAME) == "Active")

    def is_enforced():
        entry = {"op": "add", "path": "/status/responders/0/message", "value": "taboo"}
        patch = ("--subresource=status", "--type=json", "-p", json.dumps([entry]))
        target = ("evictions", EVICTION, "-n", database.namespace, "--dry-run=server")
        return "bad word" in database.cluster.plane.kubectl("patch", *target, *patch).stderr

    with admission_policy(database, rule, expression, "bad word"):
        eventually(is_enforced, "the policy is enforced")
        with responding(database, "echo taboo"):
            database.wait_for_reason("evictions", EVICTION, "PodDeleted")
    assert database.entry(EVICTION)["message"].startswith("Completed: the report was rejected")


def test_evictor_reports_a_denial_that_has_a_control_character(database):
    denial = "frozen â\x80\x94 ask the platform team 🚧"
    pod = database.create_pod("db-0")
    path = database.path("pods", "db-0", "eviction") + "?dryRun=All"
    call = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "db-0"}}
    rule = {"apiGroups": [""], "resources": ["pods/eviction"]}
    with admission_policy(database, rule, "false", denial):
        eventually(lambda: not database.cluster.api("POST", path, call).ok, "it is enforced")
        database.request(pod, "drain")
        eventually(
            lambda: denial in database.entry(EVICTION, EVICTOR).get("message", ""),
            "the evictor reports the denial",
        )
    database.wait_for_reason("evictions", EVICTION, "PodDeleted")
