"""Without one of its permissions, a command prints the same, or names that permission."""

import json
import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml

from rules.model.policies import POLICY_API_VERSION, SURGE_RESPONDER
from tests.builders.node_autoscalers import IN_POOL, autoscaler_status, node_group, node_pool
from tests.cli.check.bed import Workload, installed, without_usher
from tests.cli.check.pools import Pool, node_terms
from tests.cli.check.users import account, chart_role, kubeconfig_of
from tests.e2e import rbac
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST

pytestmark = pytest.mark.e2e

EXAMPLES = Path(__file__).parents[3] / "examples/rbac"
WAIT = {"atMost": "30m"}
TIMES = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z|\b(\d+[hms])+\b|(?<=Seconds\": )\d+")
"""Matches timestamps and durations, which differ between two runs."""
ANY_OBJECT = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
NODE_POOLS = {
    "metadata": {"name": "nodepools.karpenter.sh"},
    "spec": {
        "group": "karpenter.sh",
        "scope": "Cluster",
        "names": {"kind": "NodePool", "plural": "nodepools"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": ANY_OBJECT}],
    },
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with without_usher() as cluster, installed(cluster, tmp_path_factory.mktemp("permissions")):
        yield cluster


@pytest.fixture(scope="module")
def scene(cluster):
    """A cordoned node whose pods need most of what the commands read, and a small second node."""
    pool = Pool(cluster)
    old = pool.add_node()
    disk = {"driver": "disk.acme.io", "volumeHandle": "data"}
    pool.add_volume("data", node_terms("kubernetes.io/hostname", "In", old), csi=disk)
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    large = [{"name": "c", "image": "c", "resources": {"requests": {"cpu": "2"}}}]
    pool.deploy("surged", 1, {"volumes": volumes}, responder=SURGE_RESPONDER)
    pool.budget("surged", minAvailable=1)
    pool.autoscale("surged", 1, maximum=3)
    pool.deploy("large", 1, {"containers": large}, strategy={"type": "Recreate"})
    pool.policy("large", wait=WAIT | {"keepAvailable": True})
    pool.deploy("db", 1, kind="statefulsets", responder=FIRST)
    for name in ("held", "waiting"):
        pool.deploy(name, 1)
        pool.policy(name, wait=WAIT)
    pool.deploy("shared", 1)
    spec = {
        "podSelector": {"matchLabels": {"app": "shared"}},
        "namespaceSelector": {"matchLabels": {"tier": "gold"}},
        "wait": WAIT,
    }
    policy = {"apiVersion": POLICY_API_VERSION, "kind": "ClusterResponderPolicy", "spec": spec}
    policies = f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies"
    pool.call("POST", policies, policy | {"metadata": {"name": "shared"}})
    labels = {"metadata": {"labels": {"tier": "gold"}}}
    pool.call("PATCH", f"/api/v1/namespaces/{pool.namespace}", labels)
    pool.add_node(capacity={"cpu": "1"})
    pool.cordon(old)
    name = pool.pods("held")[0]["metadata"]["name"]
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    path = f"{pool.path('pods', name)}/eviction"
    eventually(lambda: cluster.api("POST", f"{path}?dryRun=All", eviction).code == 429, "held")
    assert cluster.api("POST", path, eviction).code == 429
    return pool


def example_role(name):
    return next(yaml.safe_load_all((EXAMPLES / name).read_text()))["rules"]


def single_permissions(rules):
    return [
        rule | {"resources": [resource], "verbs": [verb]}
        for rule in rules
        for resource in rule["resources"]
        for verb in rule["verbs"]
    ]


@pytest.mark.exhaustive  # the other tests here, and drain/test_e2e_permissions.py, use the roles
@pytest.mark.parametrize(
    ("role", "commands", "expected"),
    [
        (
            lambda: chart_role("usher-checker"),
            ["check -o json", "check {node} -n {namespace} -o wide"],
            "no-room",
        ),
        (lambda: example_role("status.yaml"), ["status {node} -o json"], "A policy will hold it"),
        (lambda: example_role("audit.yaml"), ["audit -o json"], "5 kinds"),
        (
            lambda: chart_role("usher-drainer"),
            ["drain -l kubernetes.io/hostname={node} --dry-run=client"],
            "allows only one node to write",
        ),
    ],
    ids=["check", "status", "audit", "drain"],
)
def test_missing_permission_is_named_unless_the_output_is_unchanged(
    usher, scene, role, commands, expected
):
    cluster, permissions = scene.cluster, single_permissions(role())

    def outputs(name, rules):
        user = f"{commands[0].split()[0]}-{name}"
        rbac.grant_everywhere(cluster, account(user), *rules)
        flags = ("--kubeconfig", kubeconfig_of(cluster, user))
        for command in commands:
            words = command.format(node=scene.nodes[0], namespace=scene.namespace).split()
            run = usher(*words, *flags)
            text = TIMES.sub("TIME", f"{run.exit_code} {run.stdout} {run.stderr}")
            yield " ".join(text.split())

    complete = list(outputs("all", permissions))
    assert expected in complete[0]
    assert "permission" not in "".join(complete)
    silent = []
    for number, missing in enumerate(permissions):
        name = f"permission to {missing['verbs'][0]} {missing['resources'][0]} of"
        texts = outputs(number, [each for each in permissions if each is not missing])
        silent += [
            (name, text)
            for text, whole in zip(texts, complete, strict=True)
            if text != whole and name not in text
        ]
    assert silent == []


def test_namespaced_user_sees_own_holds_and_unknown_for_other_pods(usher, cluster):
    held = Workload(cluster).deploy().policy(wait=WAIT)
    other = Workload(cluster).deploy()
    flags = ("--kubeconfig", kubeconfig_of(cluster, "tenant"))
    for workload, outcome in ((held, "held"), (other, "unknown")):
        rules = chart_role("usher-checker")
        rbac.grant(cluster, workload.namespace, account("tenant"), *rules)
        report = json.loads(usher("check", "-n", workload.namespace, "-o", "json", *flags).stdout)
        assert [each["outcome"] for each in report["workloads"]] == [outcome]
    text = " ".join(usher("check", "-n", other.namespace, *flags).stdout.split())
    assert "with no expected outage" not in text
    assert "cannot judge which pods a cluster-wide policy holds" in text
    assert "Free room was not checked without the permission to list nodes" in text


def test_role_is_enough_to_see_that_an_autoscaler_adds_a_node(usher, cluster):
    def findings(node):
        run = usher("check", node, "-o", "json", *flags)
        report = json.loads(run.stdout)
        found = (each for each in report["problems"] + report["notes"] if each["name"] in names)
        return {each["name"]: each["subjects"] for each in found}

    names = ("no-remaining-node", "new-node", "not-checked")
    rbac.grant_everywhere(cluster, account("planner"), *chart_role("usher-checker"))
    flags = ("--kubeconfig", kubeconfig_of(cluster, "planner"))
    grouped, launched = Pool(cluster), Pool(cluster)
    for pool, labels in ((grouped, {}), (launched, IN_POOL)):
        pool.add_node(team=pool.namespace, **labels)
        pool.deploy("web", 1, {"nodeSelector": {"team": pool.namespace}})

    assert list(findings(grouped.nodes[0])) == ["no-remaining-node"]
    status = autoscaler_status(datetime.now(UTC), node_group(grouped.namespace, 1, 2))
    config_map = {"metadata": {"name": "cluster-autoscaler-status"}, "data": {"status": status}}
    grouped.call("POST", grouped.path("configmaps"), config_map)
    assert findings(grouped.nodes[0]) == {"new-node": [f"NodeGroup/{grouped.namespace}"]}
    source = f"{grouped.namespace}/cluster-autoscaler-status"
    assert source in usher("check", grouped.nodes[0], *flags).stdout
    path = grouped.path("configmaps", "cluster-autoscaler-status")
    grouped.call("PATCH", path, {"data": {"status": "Cluster-autoscaler status at 2023: [:"}})
    assert list(findings(grouped.nodes[0])) == ["no-remaining-node", "not-checked"]
    grouped.call("DELETE", path)

    assert list(findings(launched.nodes[0])) == ["not-checked", "new-node"]
    launched.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", NODE_POOLS)
    document = node_pool(
        template={
            "metadata": {"labels": {"team": launched.namespace}},
            "spec": {"taints": [launched.taint]},
        }
    )
    document |= {"apiVersion": "karpenter.sh/v1", "kind": "NodePool"}
    path = "/apis/karpenter.sh/v1/nodepools"
    eventually(lambda: cluster.api("POST", path, document).ok, "the CRD is served")
    expected = {"new-node": ["NodePool/main"]}
    eventually(lambda: findings(launched.nodes[0]) == expected, "the NodePool is read")


def test_readiness_probes_are_checked_only_with_the_permission_to_list_services(usher, cluster):
    def check(user, rules):
        rbac.grant_everywhere(cluster, account(user), *rules)
        flags = ("-o", "json", "--kubeconfig", kubeconfig_of(cluster, user))
        run = usher("check", "-n", web.namespace, "--ignore=preventable-outage", *flags)
        # Another test leaves a node pool that must grow.
        notes = (each for each in json.loads(run.stdout)["notes"] if each["name"] != "new-node")
        return run.exit_code, {each["name"]: each["message"] for each in notes}

    web = Workload(cluster).deploy().policy(wait=WAIT)
    spec = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
    web.call("POST", web.path("services"), {"metadata": {"name": "web"}, "spec": spec})
    permissions = single_permissions(chart_role("usher-checker"))
    code, notes = check("with-services", permissions)
    assert (code, list(notes)) == (0, ["no-readiness-probe", "no-prestop-hook"])

    code, notes = check("no-services", [p for p in permissions if p["resources"] != ["services"]])
    assert (code, list(notes)) == (0, ["not-checked"])
    assert "cannot judge which workloads need a readiness probe" in notes["not-checked"]


def test_status_does_not_rule_out_evictions_that_it_may_not_list(usher, cluster):
    rules = [r for r in example_role("status.yaml") if "evictionrequests" not in r["resources"]]
    rbac.grant_everywhere(cluster, account("observer"), *rules)
    run = usher("status", "--kubeconfig", kubeconfig_of(cluster, "observer"))
    assert "No evictions found in namespace default, but some may be in progress" in run.stdout
