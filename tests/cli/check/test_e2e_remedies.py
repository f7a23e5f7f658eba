"""Apply each remedy that ``usher check`` prints on a real cluster, check again, and drain.

test_e2e_check.py does the same for faulty registrations, a pause and missing permissions.
"""

import json
import re
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import timedelta
from typing import NamedTuple

import pytest

from cli.forecast.catalog import FINDINGS
from rules.model.api import API_VERSION, RESPONDERS_ANNOTATION
from rules.model.policies import SURGE_RESPONDER
from tests.chart.registration import grant
from tests.cli.check.bed import REGISTRATION, VALUES, Bed, ranked, serving, started, without_usher
from tests.cli.check.hanging import SCENARIOS
from tests.cli.check.pools import (
    DATA_CLAIMS,
    MANY_GPUS,
    NEEDS_GPU,
    ZONE,
    Pool,
    is_ready,
    node_terms,
)
from tests.cli.check.users import run
from tests.controller.program import now_timestamp, states
from tests.e2e.times import shifted
from tests.e2e.waiting import eventually
from tests.fakes.programs.operators import node_of, owner
from tests.gate.scene import FIRST, controlled
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.wait.scene import wait_for_denial
from tools.generate.check_scene import apart

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"
SSD = {"nodeSelector": {"disk": "ssd"}}
TOGETHER = {"affinity": {"podAffinity": apart("web", "disk")["affinity"]["podAntiAffinity"]}}
SURGE = {"labels": {"usher.dev/surge": "true"}}
PROBE = {"atMost": "1m", "until": {"httpGet": {"port": 80}}}
KARPENTER_TOLERATION = {"key": "karpenter.sh/disrupted", "operator": "Exists"}
NIGHT = [{"from": "01:00", "for": "2h"}]
LIMIT = ("--limit", "70m")
WEBHOOKS = f"{REGISTRATION}/validatingwebhookconfigurations"
NOTES = ("never-evicted", "spot-node")
"""The notes that ``CASES`` treats like problems."""
HOLD = {"wait": {"atMost": "1m"}}
ACCEPT_OUTAGES = "--ignore=preventable-outage"
"""Many cases have a policy for an only pod. That problem has a test of its own."""


def web(replicas=1, pod=None, *, pdb=None, policy=None, metadata=None, **options):
    def build(pool):
        pool.deploy("web", replicas, pod, **options)
        if metadata:
            pool.patch_pods("web", metadata)
        if pdb is not None:
            pool.budget("web", **pdb)
        if policy is not None:
            pool.policy("web", **policy)

    return build


def job(**pdb):
    def build(pool):
        spec = {"nodeName": pool.nodes[0], "restartPolicy": "Never"}
        spec["containers"] = [{"name": "c", "image": "c"}]
        metadata = {"labels": {"app": "web"}, "annotations": {"test.usher.dev/run-seconds": "inf"}}
        body = {"template": {"metadata": metadata, "spec": spec}}
        pool.call("POST", pool.path("jobs"), {"metadata": {"name": "web"}, "spec": body})
        eventually(lambda: "Running" in str(pool.pods()), "the Job runs")
        pool.budget("web", **pdb)

    return build


def patch(resource, **spec):
    return lambda pool, *_: pool.call("PATCH", pool.path(resource, "web"), {"spec": spec})


def set_pdb(**spec):
    return patch("poddisruptionbudgets", **{"minAvailable": None, "maxUnavailable": None} | spec)


def set_policy(**spec):
    return patch("responderpolicies", **spec)


def set_template(**template):
    return patch("deployments", template=template)


def scale(pool, replicas):
    patch("deployments", replicas=int(replicas))(pool)


def with_policy_for_pdb(pool):
    pool.policy("web", wait={"atMost": "1s"})
    pool.call("DELETE", pool.path("poddisruptionbudgets", "web"))


def with_second_pdb(pool):
    web(2, pdb={"maxUnavailable": 1})(pool)
    pool.budget("other", "web", maxUnavailable=1)


def with_owned_second_pdb(pool):
    web(2, pdb={"maxUnavailable": 1})(pool)
    pool.budget("other", "web", owners=[owner("acme.io/v1", "Installer", "web")], maxUnavailable=1)


def with_pending_replica(pool):
    web(2, apart("web"), pdb={"maxUnavailable": 1})(pool)
    pool.add_node()  # leaves room for one replacement
    scale(pool, 4)
    eventually(lambda: "Unschedulable" in str(pool.pods()), "a replica is Pending")


def with_owned_autoscaler(pool):
    web(responder=SURGE_RESPONDER)(pool)
    uid = pool.call("GET", pool.path("deployments", "web"))["metadata"]["uid"]
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    pool.autoscale("web", 1, 3, ownerReferences=[target | {"uid": uid, "controller": True}])


def disown_autoscaler(pool):
    path = pool.path("horizontalpodautoscalers", "web")
    pool.call("PATCH", path, {"metadata": {"ownerReferences": None}})


def replace_surge(pool, replicas):
    set_template(metadata={"annotations": None})(pool)
    scale(pool, replicas)


def unblock(pool):
    metadata = {"annotations": {"usher.dev/responders-unblock": "true"}}
    pool.call("PATCH", pool.path("poddisruptionbudgets", "web"), {"metadata": metadata})


def with_full_autoscaler(pool):
    web(pdb={"minAvailable": 1}, responder=SURGE_RESPONDER)(pool)
    pool.autoscale("web", 1, 1)


def raise_autoscaler(pool, replicas):
    patch("horizontalpodautoscalers", minReplicas=int(replicas), maxReplicas=int(replicas))(pool)


def with_pdb_of_a_pod(pool):
    web()(pool)
    metadata = pool.pods()[0]["metadata"]
    reference = owner("v1", "Pod", metadata["name"]) | {"uid": metadata["uid"]}
    pool.budget("web", owners=[reference], minAvailable=1)


def with_one_disk(pool):
    pool.add_volume("data", node_terms(ZONE, "In", pool.zone("a")))
    volumes = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    web(1, volumes, pdb={"minAvailable": 1})(pool)


def with_gpus(pool):
    pool.add_node(capacity=MANY_GPUS)
    web(2, NEEDS_GPU, pdb={"minAvailable": 1})(pool)


def with_unready_member(pool):
    web(2, kind="statefulsets")(pool)
    pool.set_ready("web-0", "False")


def with_pending_member(pool):
    pool.add_node()
    pool.add_volume("data-web-0", node_terms("disk", "In", "ssd"))
    pool.add_volume("data-web-1", node_terms("disk", "NotIn", "ssd"))
    web(2, kind="statefulsets", volumeClaimTemplates=DATA_CLAIMS)(pool)
    pool.cordon(pool.nodes[0])
    pool.wait_for_scheduler()
    pool.call("DELETE", pool.path("pods", "web-0"))


def on_nodes_with(metadata, build):
    def build_there(pool):
        for node in pool.nodes:
            pool.call("PATCH", f"/api/v1/nodes/{node}", {"metadata": metadata})
        build(pool)

    return build_there


def with_low_priority(pool):
    body = {"metadata": {"name": pool.namespace}, "value": -20}
    pool.call("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", body)
    web(1, {"priorityClassName": pool.namespace}, policy=HOLD)(pool)


def on_spot_node(pool):
    pool.label_node(pool.nodes[0], {"cloud.google.com/gke-spot": "true"})
    web(1, SSD, policy=HOLD)(pool)


def move_to_other_node(pool):
    pool.add_node(disk="hdd")
    set_template(spec={"nodeSelector": {"disk": "hdd"}})(pool)


def narrow_tolerations(pool):
    set_template(spec={"tolerations": [pool.taint]})(pool)


def with_own_webhook(pool):
    web()(pool)
    spec = {"selector": {"app": "web"}, "ports": [{"port": 443}]}
    pool.call("POST", pool.path("services"), {"metadata": {"name": "web"}, "spec": spec})
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}
    webhook = {
        "name": f"{pool.namespace}.acme.example",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": pool.namespace}},
        "rules": [rule | {"operations": ["CREATE"]}],
        "clientConfig": {"service": {"namespace": pool.namespace, "name": "web"}},
    }
    pool.call("POST", WEBHOOKS, {"metadata": {"name": pool.namespace}, "webhooks": [webhook]})


def exempt_own_pods(pool):
    configuration = pool.call("GET", f"{WEBHOOKS}/{pool.namespace}")
    others = {"key": "app", "operator": "NotIn", "values": ["web"]}
    configuration["webhooks"][0]["objectSelector"] = {"matchExpressions": [others]}
    pool.call("PUT", f"{WEBHOOKS}/{pool.namespace}", configuration)


def delete_pdb(pool):
    pool.call("DELETE", pool.path("poddisruptionbudgets", "web"))


class Case(NamedTuple):
    problem: str
    build: Callable
    text: str
    """A pattern for the message and the remedy. ``fix`` gets its groups."""
    fix: Callable


ONE = set_pdb(maxUnavailable=1)
CASES = [
    Case("spent-budget", web(2, pdb={"minAvailable": 2}), r"\(minAvailable: 2\).*run (\d+)", scale),
    Case("spent-budget", web(pdb={"minAvailable": 3}), r"run (\d+) replicas", scale),
    Case("spent-budget", web(pdb={"minAvailable": "70%"}), r"70%.*run (\d+) replicas", scale),
    Case(
        *("spent-budget", web(2, pdb={"minAvailable": 3}), r"lower minAvailable to (\d+)"),
        lambda pool, number: set_pdb(minAvailable=int(number))(pool),
    ),
    Case("spent-budget", web(2, pdb={"maxUnavailable": 0}), ": 0.*maxUnavailable: 1. Or, if", ONE),
    Case("spent-budget", web(2, pdb={"minAvailable": "100%"}), "%.*Unavailable: 1. Or, if", ONE),
    Case(
        *("spent-budget", web(pdb={"minAvailable": 1}), "add the label usher.dev/surge=true"),
        set_template(metadata=SURGE),
    ),
    Case(
        "spent-budget",
        web(pdb={"maxUnavailable": 0}, responder=SURGE_RESPONDER, strategy={"type": "Recreate"}),
        *("strategy Recreate.*maxUnavailable: 1$", ONE),
    ),
    Case("spent-budget", web(pdb={"minAvailable": 1}, responder=FIRST), "unblock=true", unblock),
    Case("spent-budget", job(minAvailable=1), "wait.atMost and then delete", with_policy_for_pdb),
    Case(
        "spent-budget",
        web(pdb={"minAvailable": "80%", "owners": [owner("acme.io/v1", "Installer", "web")]}),
        *(r"a setting in Installer/web.*run (\d+) replicas", scale),
    ),
    Case("spent-budget", with_pdb_of_a_pod, "wait until Pod/.*, delete the PDB", delete_pdb),
    Case(
        *("spent-budget", web(pdb={"maxUnavailable": 0}, responder=FIRST)),
        "maxUnavailable: 1 and set unhealthyPodEvictionPolicy: AlwaysAllow",
        set_pdb(maxUnavailable=1, unhealthyPodEvictionPolicy="AlwaysAllow"),
    ),
    Case("spent-budget", with_one_disk, "lower minAvailable to 0$", set_pdb(minAvailable=0)),
    Case(
        *("spent-budget", with_full_autoscaler),
        *(r"no more than 1 .*minimum and maximum of \S+ to (\d+)", raise_autoscaler),
    ),
    Case(
        *("spent-budget", with_full_autoscaler, r"only the maximum of \S+ to (\d+)"),
        lambda pool, number: patch("horizontalpodautoscalers", maxReplicas=int(number))(pool),
    ),
    Case(
        *("unschedulable-replacement", with_gpus, "example.com/gpu.*add a node that fits$"),
        lambda pool: pool.add_node(capacity=MANY_GPUS),
    ),
    Case(
        *("replacement-not-created", with_unready_member, "fix its unready pods"),
        lambda pool: pool.set_ready("web-0", "True"),
    ),
    Case(
        *("replacement-not-created", with_pending_member, "add a node that fits"),
        lambda pool: pool.add_node(disk="ssd"),
    ),
    Case("self-blocking-webhook", with_own_webhook, "objectSelector", exempt_own_pods),
    Case("owned-autoscaler", with_owned_autoscaler, "no controller owns", disown_autoscaler),
    Case("owned-autoscaler", with_owned_autoscaler, r"run (\d+) or more replicas", replace_surge),
    Case(
        *("spent-budget", job(maxUnavailable=1), "scale subresource.*integer minAvailable"),
        set_pdb(minAvailable=0),
    ),
    Case(
        *("spent-budget", with_pending_replica, "nodes are available.*anti-affinity.*add a node"),
        lambda pool: (pool.add_node(), pool.add_node()),
    ),
    Case(
        *("several-budgets", with_second_pdb, "delete one"),
        lambda pool: pool.call("DELETE", pool.path("poddisruptionbudgets", "other")),
    ),
    Case(
        *("several-budgets", with_second_pdb, "change the selectors"),
        set_pdb(selector={"matchLabels": {"tier": "data"}}, maxUnavailable=1),
    ),
    Case("several-budgets", with_owned_second_pdb, "delete web, because", delete_pdb),
    Case(
        *("stranding-budget", web(pdb={"maxUnavailable": 1}, responder=FIRST), "AlwaysAllow"),
        patch("poddisruptionbudgets", unhealthyPodEvictionPolicy="AlwaysAllow"),
    ),
    *(
        Case("unschedulable-replacement", web(2, SSD, pdb={"minAvailable": 1}), text, fix)
        for text, fix in (
            ("disk=ssd.*add a node", lambda pool: pool.add_node(disk="ssd")),
            ("relax the constraint", set_template(spec={"nodeSelector": None})),
        )
    ),
    Case(
        *("over-limit", web(1, {"terminationGracePeriodSeconds": 4800}), "lower its termination"),
        set_template(spec={"terminationGracePeriodSeconds": 60}),
    ),
    Case(
        "over-limit",
        web(1, {"terminationGracePeriodSeconds": 900}, policy={"wait": {"atMost": "1h"}}),
        *("lower its wait.atMost", set_policy(wait={"atMost": "30m"})),
    ),
    Case(
        *("missing-responders", web(policy={"responders": ranked(FIRST)}), "rollout restart"),
        lambda pool: pool.cluster.kubectl(pool.namespace, "rollout", "restart", "deployment/web"),
    ),
    Case(
        *("ignored-annotation", web(metadata={"annotations": {DO_NOT_DISRUPT: "true"}})),
        "wait.whileAnnotated",
        lambda pool: pool.policy("web", wait={"atMost": "1m", "whileAnnotated": True}),
    ),
    Case(
        "invalid-annotation",
        web(
            metadata={"annotations": {DO_NOT_DISRUPT: "1d"}},
            policy={"wait": {"atMost": "1m", "whileAnnotated": True}},
        ),
        r"such as (\w+)",
        lambda pool, value: pool.patch_pods("web", {"annotations": {DO_NOT_DISRUPT: value}}),
    ),
    Case(
        *("invalid-label", web(metadata={"labels": {"usher.dev/surge": "False"}}), "'(false)'"),
        lambda pool, value: pool.patch_pods("web", {"labels": {"usher.dev/surge": value}}),
    ),
    Case("nothing-to-do", web(0, policy={}), "set wait", set_policy(wait={"atMost": "1m"})),
    Case(
        *("empty-field", web(0, policy={"wait": {"atMost": "1m", "whileAnnotated": False}})),
        *("remove it", set_policy(wait={"whileAnnotated": None})),
    ),
    Case(
        *("missing-unit", web(0, policy={"wait": {"atMost": "3"}}), "'(3m)'"),
        lambda pool, value: set_policy(wait={"atMost": value})(pool),
    ),
    Case(
        *("unknown-responder", web(0, policy={"responders": ranked("surge.usher.dev/replase")})),
        "did you mean '(.*)'",
        lambda pool, name: set_policy(responders=ranked(name))(pool),
    ),
    Case(
        *("surge-not-last", web(0, policy={"responders": ranked(SURGE_RESPONDER, FIRST)})),
        *("lowest priority", set_policy(responders=ranked(FIRST, SURGE_RESPONDER))),
    ),
    Case(
        *("wait-above-limit", web(0, policy={"wait": {"atMost": "2h"}}), r"of (\w+) .*lower it"),
        lambda pool, value: set_policy(wait={"atMost": value})(pool),
    ),
    Case(
        *("wait-shorter-than-gap", web(0, policy={"wait": {"atMost": "1h", "windows": NIGHT}})),
        *("add a window", set_policy(wait={"windows": [*NIGHT, {"from": "03:00", "for": "21h"}]})),
    ),
    Case(
        "never-evicted",
        on_nodes_with(
            {"annotations": {"cluster.x-k8s.io/machine": "machine"}},
            web(metadata={"labels": {"cluster.x-k8s.io/drain": "skip"}}, policy=HOLD),
        ),
        r"the label (\S+)=skip.*remove the label",
        lambda pool, key: pool.patch_pods("web", {"labels": {key: None}}),
    ),
    Case(
        "never-evicted",
        on_nodes_with(
            {"labels": {"karpenter.sh/nodepool": "default"}},
            web(1, {"tolerations": [KARPENTER_TOLERATION]}, policy=HOLD),
        ),
        *("narrow its tolerations", narrow_tolerations),
    ),
    Case(
        *("never-evicted", with_low_priority, "raise its priority"),
        set_template(spec={"priorityClassName": None}),
    ),
    Case("spot-node", on_spot_node, "move work that must finish", move_to_other_node),
]
INSTALLATION = [
    {"api-not-served", "gate-not-registered", "no-leader", "surge-off"},
    {"gate-not-registered", "no-leader", "surge-off"},
    {"gate-not-registered", "surge-off", "probes-off", "pod-webhook-off", "unreadable-responders"},
    {"gate-not-holding", "surge-off", "probes-off"},
    {"surge-off", "probes-off"},
    set(),
]
"""The problems that remain after each step of ``bed``."""


def problems(cluster, *arguments):
    report = json.loads(run(cluster, "check", "-o", "json", ACCEPT_OUTAGES, *arguments).stdout)
    return report["problems"] + [each for each in report["notes"] if each["name"] in NOTES]


def wait_for_problems(cluster, names, *arguments):
    def are_reported():
        print(found := problems(cluster, *arguments))
        return {each["name"] for each in found} == names

    eventually(are_reported, f"the problems are {names}")


def new_pool(cluster, build):
    pool = Pool(cluster)
    pool.add_node(disk="ssd")
    pool.add_node()
    build(pool)
    return pool


@pytest.fixture(scope="module")
def programs():
    """Holds the running webhook and controller, so that a test can replace them."""
    return ExitStack()


@pytest.fixture(scope="module")
def bed(tmp_path_factory, programs):
    """Install Usher step by step, as the remedies ask. Each step must remove its problems."""
    folder, steps = tmp_path_factory.mktemp("remedies"), iter(INSTALLATION)

    def check():
        wait_for_problems(cluster, next(steps))

    with without_usher() as cluster, programs as stack:
        pool = new_pool(cluster, web(responder=SURGE_RESPONDER))
        invalid = new_pool(cluster, web(metadata={"annotations": {RESPONDERS_ANNOTATION: "{"}}))
        check()
        cluster.install_definitions()
        check()
        grant(cluster, VALUES)
        with controlled(cluster, folder / "first", "--no-wait-probes"):
            pool.policy("web", wait=PROBE, responders=ranked(SURGE_RESPONDER))
            check()
            invalid.call("DELETE", invalid.path("pods"))  # recreates it without the invalid list
            webhook = stack.enter_context(serving(cluster, folder / "hold", "--gate-mutating"))
            flags = ("--gate-mutating", "--gate=warn")
            with serving(cluster, folder / "warn", *flags, authority=webhook.authority) as warning:
                Bed(cluster, warning)
                check()
                Bed(cluster, webhook)
                check()
        flags = ("--surge", "--wait-probes", "--wait-limit=1h")
        stack.enter_context(controlled(cluster, folder / "second", *flags))
        check()
        yield cluster


def respond(pool):
    """Complete each turn of the responder FIRST. It unblocks a PDB by adding a replica."""
    path = f"/apis/{API_VERSION}/namespaces/{pool.namespace}/evictions"
    for eviction in pool.call("GET", path)["items"]:
        if states(eviction).get(FIRST) != "Active":
            continue
        if any("minAvailable" in each["spec"] for each in pool.pdbs().values()):
            scale(pool, 2)
        reports = {each["name"]: each for each in eviction["status"]["responders"]}
        reports[FIRST].setdefault("completionTime", now_timestamp())
        # After a conflict, the next call reports again.
        pool.cluster.api("PUT", f"{path}/{eviction['metadata']['name']}/status", eviction)


def age_holds(pool, span, aged):
    """Move each hold's clocks back by ``span``. ``aged`` ensures that this happens only once."""
    for hold in pool.call("GET", pool.path("evictionholds"))["items"]:
        name, status = hold["metadata"]["name"], hold.get("status", {})
        if "limitTime" not in status or (name, status["limitTime"]) in aged:
            continue
        status |= {key: shifted(status[key], -span) for key in ("clocks", "limitTime")}
        if pool.cluster.api("PUT", pool.path("evictionholds", name), hold).ok:
            aged.add((name, status["limitTime"]))


def drain_first_pod(pool, folder, hold_time=timedelta(hours=1)):
    """Drain a pod's node, and let ``hold_time`` pass for each hold. Return whether any was held."""

    def settled():
        pods = pool.pods()
        return all(map(is_ready, pods)) and pods

    def work():
        respond(pool)
        age_holds(pool, hold_time, aged)

    node, aged = node_of(eventually(settled, f"the pods of {pool.namespace} run")[0]), set()
    KubectlDrain(pool.node(pool.nodes.index(node)), folder).wait_with(work)
    return bool(aged)


def find_text(pool, case, found):
    """Return the match of the case's pattern, if the pool has that problem and no other."""
    pattern = re.compile(rf"{pool.namespace}/|Node/{pool.namespace}-\d$|Webhook/{pool.namespace}\.")
    own = [each for each in found if any(map(pattern.match, each["subjects"]))]
    is_right = {each["name"] for each in own} == {case.problem}
    match = is_right and re.search(case.text, "{message} {remedy}".format(**own[0]))
    if not match:
        print(f"{pool.namespace} should have {case.problem} with {case.text!r}: {own}")
    return match


def test_each_remedy_removes_its_problem_and_the_drain_finishes(bed, tmp_path):
    def find_texts():
        found = problems(bed, *LIMIT)
        matches = [find_text(pool, case, found) for case, pool in zip(CASES, pools, strict=True)]
        return all(matches) and matches

    def drain(pool):
        if not pool.pods():  # the case is about the policy alone
            scale(pool, 1)
        drain_first_pod(pool, tmp_path)

    with ThreadPoolExecutor(6) as threads:
        pools = list(threads.map(lambda case: new_pool(bed, case.build), CASES))
    matches = eventually(find_texts, "each pool has its problem")
    for case, pool, match in zip(CASES, pools, matches, strict=True):
        case.fix(pool, *match.groups())
    wait_for_problems(bed, set(), *LIMIT)
    with ThreadPoolExecutor(16) as threads:
        list(threads.map(drain, pools))


def start_drain(pool, number, operate, folder):
    pool.cordon(pool.nodes[number])
    pool.wait_for_scheduler()
    operate()
    return KubectlDrain(pool.node(number), folder)


def wait_until_it_hangs(drain, operate):
    def is_refused_three_times():
        operate()
        assert not drain.has_ended(), drain.text
        refusals = Counter(re.findall(r'pods/"(\S+)".* \(will retry', drain.text))
        return max(refusals.values(), default=0) >= 3

    eventually(is_refused_three_times, "the eviction of one pod is refused three times")


def test_drain_hangs_until_the_remedy_is_followed(usher, bed, tmp_path):
    def build(scenario):
        pool = Pool(bed)
        pool.add_node()
        return scenario.__name__, pool, scenario(pool)

    def find_remedy(name, pool, scenario):
        def find():
            arguments = ("-n", pool.namespace, *pool.nodes[: scenario.drained], "-o", "json")
            run = usher("check", *arguments, "--kubeconfig", bed.plane.kubeconfig())
            report = json.loads(run.stdout)
            print(name, found := report["problems"] + report["notes"])
            remedies = (each["remedy"] for each in found if each["name"] == scenario.finding)
            return re.search(scenario.remedy, "\n".join(remedies))

        return eventually(find, f"{name} has its remedy")

    def follow(name, pool, scenario, match):
        operate, last = scenario.operate, scenario.drained - 1
        try:
            for number in range(last):
                start_drain(pool, number, operate, tmp_path).wait_with(operate)
            control = start_drain(pool, last, operate, tmp_path)
            wait_until_it_hangs(control, operate)
            control.kill()
            scenario.fix(*match.groups())
            KubectlDrain(pool.node(last), tmp_path).wait_with(operate)
        except AssertionError as error:
            error.add_note(f"in the scenario {name}")
            raise

    with ThreadPoolExecutor(6) as threads:
        built = list(threads.map(build, SCENARIOS))
    found = [(*each, find_remedy(*each)) for each in built]
    with ThreadPoolExecutor(len(found)) as threads:
        list(threads.map(lambda each: follow(*each), found))


def test_adding_a_matching_node_resolves_the_problem_that_a_pod_fits_no_remaining_node(
    bed, tmp_path
):
    pool = new_pool(bed, web(1, SSD))
    (problem,) = problems(bed, pool.nodes[0])
    assert (problem["name"], "disk=ssd" in problem["message"]) == ("no-remaining-node", True)
    ignored = f"no-remaining-node={problem['subjects'][0]}"
    assert run(bed, "check", pool.nodes[0], "--ignore", ignored).returncode == 0
    pool.add_node(disk="ssd")
    assert problems(bed, pool.nodes[0]) == []
    drain_first_pod(pool, tmp_path)
    pool.wait_for_workload("web")


def test_pod_that_lacks_room_gets_a_node_of_the_named_size(bed, tmp_path):
    pool = Pool(bed)
    pool.add_node(capacity={"cpu": "2"})
    container = {"name": "c", "image": "c", "resources": {"requests": {"cpu": "1500m"}}}
    pool.deploy("web", 1, {"containers": [container]})
    pool.add_node(capacity={"cpu": "1"})
    (problem,) = problems(bed, pool.nodes[0])
    assert problem["name"] == "no-room"
    pool.add_node(capacity={"cpu": re.search(r"lack (\S+) CPU", problem["message"])[1]})
    assert problems(bed, pool.nodes[0]) == []
    drain_first_pod(pool, tmp_path)
    pool.wait_for_workload("web")


def test_outage_of_a_selected_workload_fails_the_check_until_the_policy_keeps_it_up(bed):
    pool = new_pool(bed, web(1, policy=HOLD))
    failed = run(bed, "check", "-n", pool.namespace, "-o", "json")
    (problem,) = json.loads(failed.stdout)["problems"]
    assert (failed.returncode, problem["name"]) == (1, "preventable-outage")
    assert problem["remedy"].endswith("a policy that sets wait.keepAvailable")
    set_policy(wait={"atMost": "1m", "keepAvailable": True})(pool)
    passed = run(bed, "check", "-n", pool.namespace, "-o", "json")
    assert (passed.returncode, json.loads(passed.stdout)["outages"]) == (0, [])


def test_awaited_replacement_with_an_unchecked_field_fails_the_check_until_it_is_accepted(bed):
    pool = new_pool(bed, web(2, SSD | TOGETHER, pdb={"minAvailable": 1}))
    pool.add_node(disk="ssd")
    (problem,) = problems(bed, pool.nodes[0])
    assert problem["name"] == "unchecked-replacement"
    flag = re.search(r"--ignore \S+", problem["remedy"])[0].split()
    assert run(bed, "check", pool.nodes[0], *flag).returncode == 0
    pool.call("DELETE", pool.path("deployments", "web"))


def test_remedies_for_a_terminating_pod_and_a_not_ready_node_unblock_the_drain(bed, tmp_path):
    pool = new_pool(bed, web(1, SSD, metadata={"finalizers": ["acme.io/backup"]}))
    pool.add_node(disk="ssd")
    (pod,) = pool.pods()
    pool.call("DELETE", pool.path("pods", pod["metadata"]["name"]) + "?gracePeriodSeconds=0")
    wait_for_problems(bed, {"stuck-pod"}, "-n", pool.namespace)
    pool.patch_pods("web", {"finalizers": None})
    wait_for_problems(bed, set(), "-n", pool.namespace)

    (pod,) = eventually(lambda: list(filter(is_ready, pool.pods())), "the replacement runs")
    path = f"/api/v1/nodes/{pod['spec']['nodeName']}/status"
    for status, names in (("Unknown", {"node-not-ready"}), ("True", set())):
        pool.call("PATCH", path, {"status": {"conditions": [{"type": "Ready", "status": status}]}})
        wait_for_problems(bed, names, "-n", pool.namespace)
    drain_first_pod(pool, tmp_path)


def test_pods_of_an_excluded_namespace_are_protected_in_another(bed, tmp_path):
    system = Pool(bed)
    system.add_node()
    system.namespace = "kube-system"
    web(responder=FIRST)(system)
    (problem,) = problems(bed, "-n", "kube-system")
    assert (problem["name"], "another namespace" in problem["remedy"]) == (
        "excluded-namespace",
        True,
    )
    system.call("DELETE", system.path("deployments", "web"))
    pool = new_pool(bed, web(responder=FIRST))
    assert problems(bed, "-n", pool.namespace) == []
    drain_first_pod(pool, tmp_path)


def test_every_problem_that_check_can_report_has_a_test_of_its_remedy():
    elsewhere = {"gate-not-answering", "gate-wrong-secret", "paused", "missing-permission"}
    elsewhere |= {"cronjob-denied"}  # tests/chart/test_e2e_admission_settings.py
    elsewhere |= {"replacement-denied"}  # test_e2e_check.py
    elsewhere |= {"broken-registration", "admission-policy-missing"}  # in tests/chart
    elsewhere |= {"namespace-opted-out", "outage-policy-missing"}  # in tests/chart
    elsewhere |= {"outage-policy-left-over", "outage-policy-too-wide"}  # in tests/chart
    elsewhere |= {"several-controllers"}  # tests/chart/test_e2e_second_release.py
    elsewhere |= {
        "leftover-annotation",
        "leftover-taint",
    }  # tests/controller/add_ons/cluster_autoscaler removes them
    elsewhere |= {"invalid-policy", "hold-not-stored", "outdated-crd"}  # test_e2e_degraded.py
    elsewhere |= {"eviction-quota"}  # tests/gate/test_e2e_outages.py
    elsewhere |= {"preventable-outage", "unchecked-replacement"}  # in own tests
    elsewhere |= {"no-remaining-node", "no-room", "stuck-pod", "node-not-ready"}  # in own tests
    covered = {case.problem for case in CASES}.union(*INSTALLATION, {"excluded-namespace"})
    elsewhere |= {"upstream-skips-wait", "upstream-ignores-deadline"}  # tests/upstream
    elsewhere |= {"unreadable-object"}  # tests/tenant_sweep
    elsewhere |= {"misplaced-responders"}  # it needs the native API
    without_remedy = {"ended-pod", "mirror-pod", "grouped-pod"}
    problems = {name for name, finding in FINDINGS.items() if not finding.is_note}
    assert problems - covered - without_remedy == elsewhere


@pytest.mark.parametrize("tool", [KubectlDrain, UsherDrain])
def test_status_quotes_the_scheduler_when_the_drain_hangs(bed, tool, tmp_path):
    pool = new_pool(bed, web(2, SSD, pdb={"minAvailable": 1}))
    pool.cordon(pool.nodes[0])
    pool.wait_for_scheduler()
    drain = tool(pool.node(0), tmp_path)
    words = re.compile(r"pod web-\S+ cannot be scheduled: 0/\d+ nodes are available")
    eventually(lambda: words.search(run(bed, "status", pool.nodes[0]).stdout), "status says why")
    pool.add_node(disk="ssd")
    drain.wait()


def test_advised_wait_limit_lets_a_drain_finish_within_the_platforms_timeout(
    usher, bed, programs, tmp_path
):
    """Talos kills the pods that are left after five minutes.

    This test is the last one, because it leaves Usher with a lower ``controller.waitLimit``.
    """
    pool, control = (new_pool(bed, web(1, SSD, policy={"wait": {"atMost": "1h"}})) for _ in "ab")

    def check():
        arguments = ("-n", pool.namespace, "-o", "json", "--kubeconfig", bed.plane.kubeconfig())
        return usher("check", ACCEPT_OUTAGES, *arguments)

    def remedies():
        notes = json.loads(check().stdout)["notes"]
        return [each["remedy"] for each in notes if each["name"] == "platform-limit"]

    assert remedies() == []
    talos = {"status": {"nodeInfo": {"osImage": "Talos (v1.13.4)"}}}
    for node in pool.nodes + control.nodes:
        pool.call("PATCH", f"/api/v1/nodes/{node}/status", talos)
    (remedy,) = eventually(remedies, "the platform is recognized")

    drain, aged = KubectlDrain(control.node(0), tmp_path), set()
    eventually(lambda: age_holds(control, timedelta(minutes=5), aged) or aged, "the pod is held")
    wait_for_denial(drain, "will retry", times=2)
    drain.kill()

    match = re.search(r"lower wait.atMost to (\w+) and set controller.waitLimit=(\w+)", remedy)
    set_policy(wait={"atMost": match[1]})(pool)
    programs.close()
    programs.enter_context(started(bed, tmp_path, "--wait-probes", wait_limit=match[2]))
    eventually(lambda: check().exit_code == 0, "the API server calls the new webhook")
    assert remedies() == []
    # That leaves two minutes for the drain's retry and the pod's grace period.
    assert drain_first_pod(pool, tmp_path, hold_time=timedelta(minutes=3))
