"""``usher check`` says whether surge keeps a single replica up."""

import pytest

from cli.forecast.objects.quotas import ResourceQuota, usage
from cli.forecast.report.building import build_report
from cli.forecast.report.ignoring import ignore
from drain.objects.workload import Workload
from rules.model.decode import decode_model
from rules.model.policies import SURGE_LABEL
from tests.builders.forecast_objects import OPERATOR, disk
from tests.builders.realistic_cluster import claim
from tests.cli.check.printing import printed
from tests.cli.check.scenes.outages import KEEP, WEB
from tools.generate.check_scene import ZONE, apart, cluster, node, pdb, pod, policy

API = "shop/Deployment/api"
NODES = node("node-1", {ZONE: "a"}), node("node-2", {ZONE: "a"})
SIZED = {"containers": [{"resources": {"requests": {"cpu": "600m"}, "limits": {"memory": "1Gi"}}}]}
OPTED_OUT = {"app": "web", "pod-template-hash": "5f7c", SURGE_LABEL: "false"}
HIGH = {"matchExpressions": [{"scopeName": "PriorityClass", "operator": "In", "values": ["high"]}]}


def quota(resource, hard, used, **spec):
    status = {"hard": {resource: hard}, "used": {resource: used}}
    document = {"metadata": {"name": "team", "namespace": "shop"}, "spec": spec, "status": status}
    return {"quotas": [decode_model(ResourceQuota, document)]}


def owned(*names):
    found = (
        {"name": n, "namespace": "shop", "ownerReferences": [OPERATOR | {"name": n}]} for n in names
    )
    return {"deployments": [decode_model(Workload, {"metadata": each}) for each in found]}


def report(*objects, **facts):
    policies = (policy(each, wait=KEEP) for each in (WEB, API))
    return build_report(cluster(*NODES, *objects, *policies, **facts), ["node-1"])


@pytest.mark.parametrize(
    ("target", "facts", "remedy"),
    [
        (pod(WEB), {}, None),
        (pod(WEB, labels=OPTED_OUT), {}, "none"),
        (pod(WEB, spec=claim("data")), disk("ReadWriteOnce", nfs={}), "none"),
        (pod(WEB, spec=apart("web")), {}, None),
        (pod(WEB, spec=apart("web", ZONE)), {}, "room"),
        (pod(WEB), quota("pods", "1", "1"), "room"),
        (pod(WEB), quota("count/pods", "2", "1"), None),
        (pod(WEB), quota("services", "1", "2"), None),
        (pod(WEB, spec=SIZED), quota("cpu", "1", "600m"), "room"),
        (pod(WEB, spec=SIZED), quota("requests.cpu", "1200m", "600m"), None),
        (pod(WEB, spec=SIZED), quota("limits.memory", "2G", "1Gi"), "room"),
        (pod(WEB, spec=SIZED), quota("limits.memory", "3e9", "1Gi"), None),
        (pod(WEB), quota("pods", "1", "1", scopes=["Terminating"]), None),
        (pod(WEB), quota("pods", "1", "1", scopes=["CrossNamespacePodAffinity"]), None),
        (pod(WEB, spec=SIZED), quota("pods", "1", "1", scopes=["NotBestEffort"]), "room"),
        (pod(WEB), quota("pods", "1", "1", scopeSelector=HIGH), None),
        (
            pod(WEB, spec={"priorityClassName": "high"}),
            quota("pods", "1", "1", scopeSelector=HIGH),
            "room",
        ),
    ],
)
def test_single_replica_is_reported_as_going_down_or_as_surged(target, facts, remedy):
    found = report(target, **facts)
    assert [each.remedy for each in found.verdict.outages] == ([remedy] if remedy else [])
    assert (found.verdict.runs_twice, found.verdict.may_go_down) == (() if remedy else (WEB,), ())
    assert [each.name for each in found.notes] == (["surge-obstacle"] if remedy == "room" else [])


@pytest.mark.parametrize(("hard", "doubtful"), [("2", (API, WEB)), ("3", (API, WEB)), ("4", ())])
def test_workloads_that_compete_for_a_quota_may_go_down(hard, doubtful):
    verdict = report(pod(WEB), pod(API), **quota("pods", hard, "2")).verdict
    assert (verdict.outages, verdict.may_go_down) == ((), doubtful)


def test_quota_counts_sidecars_the_largest_init_container_and_the_overhead():
    def container(cpu, **fields):
        return {"resources": {"requests": {"cpu": cpu}}, **fields}

    init = [container("1", restartPolicy="Always"), container("4")]
    spec = {"initContainers": init, "overhead": {"cpu": "10"}}
    assert usage(pod(WEB, spec=spec | {"containers": [container("2")]}), "cpu") == 15
    assert usage(pod(WEB, spec=spec | {"containers": [container("3")] * 2}), "cpu") == 17


def test_owned_deployment_may_go_down():
    found = report(pod(WEB), **owned("web"))
    assert (found.verdict.outages, found.verdict.may_go_down, found.problems) == ((), (WEB,), ())
    assert "its owner App/web may revert" in found.notes[0].message
    assert report(pod(WEB), pod(WEB, 1), **owned("web")).verdict.may_go_down == ()


def test_single_replica_under_a_pdb_hangs_instead_of_going_down():
    objects = pod(WEB), pdb(WEB, 1, 1)
    assert report(*objects, **quota("pods", "1", "1")).verdict.hangs == (WEB,)
    verdict = report(*objects, **owned("web")).verdict
    assert (verdict.may_hang, verdict.may_go_down) == ((WEB,), ())


def test_remedy_for_an_owned_deployment_changes_the_owner():
    (problem,) = build_report(cluster(pod(WEB), pdb(WEB, 1, 1), **owned("web"))).problems
    assert problem.remedy.endswith("ask for 2 replicas in App/web, which owns the Deployment")


def test_healthy_cluster_with_70_single_replicas_fits_one_screen():
    names = [f"shop/Deployment/web-{n}" for n in range(60)]
    names += [f"shop/StatefulSet/db-{n}" for n in range(10)]
    pods = [pod(name, node=f"node-{n % 10}") for n, name in enumerate(names)]
    nodes = [node(f"node-{n}") for n in range(10)]
    everything = policy(WEB, wait=KEEP, podSelector={})
    found = build_report(cluster(*nodes, *pods, everything, **owned("web-1", "web-2", "web-3")))
    (outage,) = found.problems
    assert (outage.name, len(outage.subjects)) == ("preventable-outage", 10)
    text = printed(ignore(found, [outage.name]))
    assert len(text.splitlines()) <= 40
    assert "and 58 more. Surge starts the new pod" in " ".join(text.split())
    assert "goes-last (-o wide shows 9 more)" in text
    assert printed(found, 200, is_wide=True).count("must go down") == 10
