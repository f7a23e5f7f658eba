"""``usher check`` knows how long a node's platform waits, and which pods it evicts when."""

import re
from dataclasses import replace

import pytest

from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from cli.forecast.report.text import render
from rules.model.hold_record import EvictionHold, HoldStatus, Phase
from tests.cli.check.scenes.platforms import CRITICAL, EKS, GKE, KARPENTER, findings, node, report
from tools.generate.check_scene import cluster, pdb, pod, policy
from tools.generate.platforms import PAGE, current_table, with_table
from tools.generate.status_scene import FAILOVER, NOW

JOB, DNS, AGENT = "ci/Job/train", "ci/Deployment/dns", "ci/DaemonSet/agent"
DB = "shop/StatefulSet/db"
GRACE = {"terminationGracePeriodSeconds": 30}
AKS = {"labels": {"kubernetes.azure.com/agentpool": "a"}}
GARDENER = {"labels": {"node.gardener.cloud/machine-name": "a"}}
TALOS = {"os_image": "Talos (v1.13.4)"}
KOPS = {"labels": {"kops.k8s.io/instancegroup": "a"}}
CLUSTER_API = {"annotations": {"cluster.x-k8s.io/machine": "a"}}
AUTO_MODE = {"labels": {**KARPENTER["labels"], "eks.amazonaws.com/compute-type": "auto"}}
RANCHER = CLUSTER_API | {"labels": {"rke.cattle.io/machine": "a"}}
OPENSHIFT = {"annotations": {"machineconfiguration.openshift.io/currentConfig": "rendered-a"}}


def holds(workload, at_most):
    return policy(workload, wait={"atMost": at_most})


def names(*arguments, **options):
    return [each.name for each in findings(*arguments, **options)]


@pytest.mark.parametrize(
    ("platform", "name", "consequence", "wait_limit"),
    [
        (EKS, "EKS", "After 15m, the upgrade fails", "13m"),
        (GKE, "GKE", "After 1h, the upgrade goes on and kills held pods", "58m"),
        (AKS, "AKS", "After 30m, the upgrade fails", "28m"),
        (GARDENER, "Gardener", "After 2h, the upgrade goes on and kills held pods", "1h58m"),
        (TALOS, "Talos", "After 5m, held pods are killed; a drain by talosctl", "3m"),
        (KOPS, "kOps", "After 15m, the upgrade fails", "13m"),
        (OPENSHIFT, "OpenShift", "After 1h, it reports the node as degraded", "58m"),
    ],
)
def test_check_notes_a_hold_that_is_longer_than_the_platforms_drain_timeout(
    platform, name, consequence, wait_limit
):
    job = pod(JOB, spec=GRACE)
    found = report(platform, job, holds(JOB, "4h"))
    (note,) = found.notes
    assert (found.problems, note.name, note.subjects) == ((), "platform-limit", (JOB,))
    assert f"longer than {name} waits for a node by default. {consequence}" in note.message
    assert f"wait.atMost to {wait_limit} and set controller.waitLimit={wait_limit}," in note.remedy

    assert names(platform, job, holds(JOB, wait_limit), wait_limit=wait_limit) == []
    assert names(platform, job, holds(JOB, "4h"), wait_limit=wait_limit) == ["wait-above-limit"]
    assert names(platform, job) == []


@pytest.mark.parametrize(
    "platform", [{}, KARPENTER, CLUSTER_API, {"labels": {"kubernetes.azure.com/agentpool": ""}}]
)
def test_node_without_a_default_limit_gets_no_note(platform):
    assert names(platform, pod(JOB), holds(JOB, "4h")) == []


def test_check_notes_a_hold_unless_it_ends_a_minute_before_the_platforms_drain_timeout():
    assert names(EKS, pod(JOB, spec=GRACE), holds(JOB, "13m30s")) == []
    assert names(EKS, pod(JOB, spec=GRACE), holds(JOB, "13m31s")) == ["platform-limit"]


@pytest.mark.parametrize(
    ("platform", "has_setting"), [(EKS, False), (GKE, False), (OPENSHIFT, False), (AKS, True)]
)
def test_remedy_mentions_a_raised_limit_only_if_the_platform_has_a_setting(platform, has_setting):
    (note,) = findings(platform, pod(JOB), holds(JOB, "4h"))
    assert ("raised the platform's limit" in note.remedy) == has_setting


def test_eks_auto_mode_limits_a_drain_to_a_day():
    objects = pod(JOB, spec=GRACE), holds(JOB, "24h")
    (note,) = findings(AUTO_MODE, *objects)
    assert "EKS Auto Mode waits for a node by default. After 1d, it deletes held" in note.message
    assert names(AUTO_MODE, pod(JOB), holds(JOB, "23h")) == []
    fargate = {"labels": {"eks.amazonaws.com/compute-type": "fargate"}}
    assert names(fargate, *objects) == []


def test_eks_auto_mode_is_one_karpenter():
    objects = pod(JOB), holds(JOB, "70s"), pod(DNS, spec=CRITICAL), holds(DNS, "70s")
    (problem,) = findings(AUTO_MODE, *objects, limit=130)
    assert "because EKS Auto Mode evicts" in problem.message
    tolerant = pod(JOB, spec={"tolerations": [{"operator": "Exists"}]})
    assert names(AUTO_MODE, tolerant, holds(JOB, "1h")) == ["never-evicted"]
    assert names(AUTO_MODE, pod(JOB, spec={"priority": -11}), holds(JOB, "1h")) == []


def test_holds_of_consecutive_groups_share_the_platforms_limit():
    def objects(at_most):
        return pod(JOB), holds(JOB, at_most), pod(DNS, spec=CRITICAL), holds(DNS, at_most)

    (note,) = findings(AUTO_MODE, *objects("13h"))
    assert (note.name, note.subjects) == ("platform-limit", (JOB, DNS))
    assert "together with the pods that go before or after it" in note.message
    assert "controller.waitLimit=11h59m," in note.remedy
    assert names(AUTO_MODE, *objects("11h59m")) == []


@pytest.mark.parametrize("protection", ["wait", "responder", "keepAvailable under a PDB"])
def test_check_says_that_rancher_may_remove_a_protected_pod_without_an_eviction(protection):
    kept = policy(DB, wait={"atMost": "5m", "keepAvailable": True})
    objects = {
        "wait": [pod(DB), holds(DB, "4h")],
        "responder": [pod(DB, 0, FAILOVER)],
        "keepAvailable under a PDB": [pod(DB, 0), pod(DB, 1), pdb(DB, 2, 1), kept],
    }[protection]
    found = report(RANCHER, *objects, pod(JOB))
    (note,) = found.notes
    assert (note.name, note.subjects) == ("never-evicted", (DB,))
    assert [each.name for each in found.problems] == ["preventable-outage"] * (protection == "wait")
    assert "Rancher removes its node without evicting it" in note.message
    assert "drainBeforeDelete" in note.message
    assert found.verdict.may_go_down == (DB,)

    plain = report(CLUSTER_API, *objects)
    assert (plain.notes, plain.verdict.may_go_down) == ((), ())


def test_holds_on_rancher_still_count_toward_the_limit_flag():
    found = findings(RANCHER, pod(JOB), holds(JOB, "4h"), limit=600)
    assert [each.name for each in found] == ["over-limit", "never-evicted"]


AUTOSCALERS = [
    *((each, False) for each in (GKE, AKS, GARDENER, KOPS, RANCHER, OPENSHIFT)),
    *((each, True) for each in ({}, EKS, CLUSTER_API)),
]
"""Each platform, and whether its users can pass flags to cluster-autoscaler."""


@pytest.mark.parametrize(("platform", "has_flags"), AUTOSCALERS)
def test_remedy_for_an_expendable_pod_names_a_flag_only_where_users_can_set_it(platform, has_flags):
    found = findings(platform, pod(JOB, spec={"priority": -11}), holds(JOB, "1m"))
    (remedy,) = (each.remedy for each in found if "priority" in each.message)
    assert remedy.startswith("raise its priority (restarts the pods)")
    assert ("--" in remedy) == has_flags


@pytest.mark.parametrize(("platform", "has_flags"), AUTOSCALERS)
def test_remedy_for_a_delayed_scale_down_names_flags_only_where_users_can_set_them(
    platform, has_flags
):
    while_busy = policy(JOB, wait={"atMost": "1m", "while": {"matchLabels": {"app": "train"}}})
    state = cluster(node(**platform), node("spare"), pod(JOB, uid="a"), while_busy)
    status = HoldStatus(phase=Phase.WAITING, last_call_time=NOW, autoscaler=True)
    context = replace(state.context, holds={"a": EvictionHold(status=status)})
    notes = build_report(replace(state, context=context)).notes
    (remedy,) = (each.remedy for each in notes if each.name == "autoscaler-delayed")
    assert remedy.startswith("lower the policy's atMost")
    assert ("--" in remedy) == has_flags


def test_limit_flag_replaces_the_platforms_default_drain_timeout():
    objects = pod(JOB), holds(JOB, "1h")
    assert names(AKS, *objects, limit=7200) == []
    assert names(AKS, *objects, limit=1800) == ["over-limit"]


def test_one_suggested_wait_limit_fits_every_workload_and_node():
    slow = {"terminationGracePeriodSeconds": 300}
    pods = [pod(JOB, n, spec=GRACE) for n in range(3)]
    others = node("node-2", **AKS), pod(DB, node="node-2", spec=GRACE), pod(DNS, spec=slow)
    policies = [holds(each, "4h") for each in (JOB, DNS, DB)]
    found = findings(KOPS, *pods, *others, *policies)
    assert [each.subjects for each in found] == [(DNS, JOB), (DB,)]
    assert {re.search(r"waitLimit=(\w+)", each.remedy)[1] for each in found} == {"9m"}
    assert "platform-limit" not in names(KOPS, *pods, *others, *policies, wait_limit="9m")
    text = render(report(KOPS, *pods, *others, *policies)._replace(problems=())).plain
    assert (text.count("Note: platform-limit"), text.count("Remedy:")) == (1, 1)


def test_suggested_wait_limit_leaves_time_for_consecutive_grace_periods():
    pods = [pod(DB, n, spec={"terminationGracePeriodSeconds": 120}) for n in range(3)]
    (note,) = findings(EKS, *pods, pdb(DB, healthy=3, desired=2), holds(DB, "1h"))
    assert "controller.waitLimit=8m," in note.remedy


def test_shorter_grace_period_is_advised_if_it_fills_the_platform_limit():
    job = pod(JOB, spec={"terminationGracePeriodSeconds": 600})
    (note,) = findings(TALOS, job, holds(JOB, "1m"))
    assert "lower its terminationGracePeriodSeconds" in note.remedy
    assert "waitLimit" not in note.remedy
    assert names(TALOS, job) == []


def test_wait_limit_is_not_advised_for_responders():
    (note,) = findings(EKS, pod(DB, 0, FAILOVER))
    assert "slow or silent responders for longer than EKS" in note.message
    assert "waitLimit" not in note.remedy
    assert names(AKS, pod(DB, 0, FAILOVER)) == []


@pytest.mark.parametrize(
    ("value", "effect"),
    [
        ("skip", "removes its node"),
        ("Skip", "removes its node"),
        ("wait-completed", "waits until it ends"),
        ("WaitCompleted", "waits until it ends"),
    ],
)
def test_cluster_api_does_not_evict_a_pod_with_its_label(value, effect):
    job = pod(JOB, labels={"app": "train", "cluster.x-k8s.io/drain": value})
    (note,) = findings(CLUSTER_API, job, holds(JOB, "4h"), limit=600)
    remedy = "remove the label from its pods, and later from the pod template (restarts the pods)"
    assert (note.name, note.remedy) == ("never-evicted", remedy)
    assert f"so Cluster API {effect}" in note.message
    assert names(CLUSTER_API, job) == (["never-evicted"] if "waits" in effect else [])
    assert names({}, job, holds(JOB, "4h"), limit=600) == ["over-limit"]
    assert names(CLUSTER_API | TALOS, job, holds(JOB, "4h")) == ["never-evicted", "platform-limit"]


def test_talos_does_not_evict_a_pod_without_a_controller():
    found = report(TALOS, pod(JOB, ownerReferences=[]), holds(JOB, "1m"))
    assert [each.name for each in found.notes] == ["bare-pod", "never-evicted"]
    assert found.workloads[0].outcome == "evicted"


def drain_label(value):
    return {
        "labels": {"app": "train", "pod-template-hash": "5f7c", "cluster.x-k8s.io/drain": value}
    }


@pytest.mark.parametrize(
    ("platform", "fields", "outcome", "is_timed"),
    [
        (CLUSTER_API, drain_label("skip"), "evicted", False),
        (CLUSTER_API, drain_label("wait-completed"), "may-block", False),
        (KARPENTER, {"spec": {"tolerations": [{"operator": "Exists"}]}}, "evicted", False),
        (CLUSTER_API, {}, "held", True),
        ({}, drain_label("skip"), "held", True),
        (CLUSTER_API | TALOS, drain_label("skip"), "held", True),
    ],
    ids=["skip", "wait", "Karpenter", "no label", "no platform", "a second platform evicts it"],
)
def test_check_predicts_no_hold_for_a_pod_that_its_platform_does_not_evict(
    platform, fields, outcome, is_timed
):
    content = report_json(report(platform, pod(JOB, 0, FAILOVER, **fields), holds(JOB, "1h")))
    (workload,), (row,) = content["workloads"], content["nodes"]
    seconds = 4800 if is_timed else 0
    assert (workload["outcome"], workload["longestSeconds"]) == (outcome, seconds)
    assert (row["outcome"], row["longestSeconds"]) == (outcome, seconds)
    assert content["verdict"]["inTurnSeconds"] == seconds
    assert bool(workload["protections"]) == is_timed


def test_pdb_of_a_skipped_pod_still_blocks_kubectl():
    found = report(CLUSTER_API, pod(JOB, **drain_label("skip")), pdb(JOB, 1, 1), holds(JOB, "1h"))
    assert (found.workloads[0].outcome, found.problems[0].name) == ("blocked", "spent-budget")


@pytest.mark.parametrize("replicas", [1, 2])
@pytest.mark.parametrize(("value", "remedies"), [("skip", ["eviction"]), ("no", [])])
def test_outage_is_predicted_despite_keep_available_if_the_platform_does_not_evict_the_pods(
    replicas, value, remedies
):
    service = "ci/Deployment/train"
    pods = [pod(service, n, **drain_label(value)) for n in range(replicas)]
    found = report(
        CLUSTER_API, *pods, policy(service, wait={"atMost": "5m", "keepAvailable": True})
    )
    assert [each.remedy for each in found.verdict.outages] == remedies
    assert ("No ready pod" in render(found).plain) == bool(remedies)


def test_cluster_api_evicts_a_pod_whose_label_has_another_value():
    job = pod(JOB, labels={"app": "train", "cluster.x-k8s.io/drain": "no"})
    assert names(CLUSTER_API, job, holds(JOB, "4h"), limit=600) == ["over-limit"]


@pytest.mark.parametrize(("later", "spec"), [(DNS, CRITICAL), (AGENT, {}), (AGENT, CRITICAL)])
def test_hold_limits_add_up_across_karpenters_eviction_groups(later, spec):
    objects = pod(JOB), holds(JOB, "70s"), pod(later, spec=spec), holds(later, "70s")
    (problem,) = findings(KARPENTER, *objects, limit=130)
    assert (problem.name, problem.subjects) == ("over-limit", ("Node/node-1",))
    assert problem.message == (
        "can take 2m20s, which exceeds the limit of 2m10s, because Karpenter evicts "
        f"{JOB}, then {later}"
    )
    assert names(KARPENTER, *objects, limit=140) == []
    assert names({}, *objects, limit=130) == []


def test_hold_time_limits_within_one_karpenter_eviction_group_do_not_add_up():
    objects = pod(JOB), holds(JOB, "70s"), pod(DNS), holds(DNS, "70s")
    assert names(KARPENTER, *objects, limit=130) == []


@pytest.mark.parametrize(
    ("workload", "spec"),
    [(AGENT, {"tolerations": [{"operator": "Exists"}]}), ("kube-system/DaemonSet/agent", {})],
    ids=["not evicted", "not gated"],
)
def test_daemon_set_pod_that_is_not_held_adds_no_drain_time(workload, spec):
    objects = pod(JOB), holds(JOB, "70s"), pod(workload, spec=spec), holds(workload, "70s")
    assert names(KARPENTER, *objects, limit=130) == []


def test_responder_timeouts_add_up_across_karpenters_eviction_groups():
    objects = pod(DB, 0, FAILOVER), pod(DNS, 0, FAILOVER, spec=CRITICAL)
    assert names(KARPENTER, *objects, limit=1800) == ["responder-timeout"]
    assert names({}, *objects, limit=1800) == []


def test_manual_has_the_current_table_of_platforms():
    page, table = PAGE.read_text(encoding="utf-8"), current_table()
    assert page == with_table(page, table), "run 'make docs'"
    assert table in page
    assert with_table(page.replace(table, "| stale |"), table) == page
