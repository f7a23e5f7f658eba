"""Drain a pod for each outcome with both tools, and follow the manual's recipe.

The scenes run at the same time, each in its own namespace.
"""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import NamedTuple

import pytest

from tests.controller.add_ons.surge.bed import Shop, surging
from tests.controller.program import now_timestamp
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page
from tests.gate.scene import FIRST, controlled
from tests.gate.tools import KubectlDrain, UsherDrain, usher
from tests.wait.scene import (
    BUSY,
    apply,
    hold_path,
    is_marked,
    policy_for,
    set_busy,
    warnings,
)

pytestmark = pytest.mark.e2e

TOOLS = {"kubectl": KubectlDrain, "usher": UsherDrain}
ASKED_BY = {"kubectl": "admin", "usher": "drain.usher.dev/node"}
KEEP = {"atMost": "10m", "keepAvailable": True}


def start_turn(shop, drain, *flags):
    pod = shop.run_pod("db-0", FIRST)
    drain(*flags)
    shop.wait_for_turn("db-0")
    shop.report("pod-1-db-0", FIRST, heartbeatTime=now_timestamp(), message="412 left")
    return pod


def complete(shop, drain, message):
    start_turn(shop, drain)
    shop.report("pod-1-db-0", FIRST, completionTime=now_timestamp(), message=message)


def release(shop, pod):
    eventually(lambda: is_marked(shop, pod), "the pod has a hold")
    shop.patch(hold_path(shop, pod), {"metadata": {"annotations": {"usher.dev/release": "true"}}})


def release_in_turn(shop, drain):
    release(shop, start_turn(shop, drain))


def delete_in_turn(shop, drain):
    start_turn(shop, drain)
    shop.delete("pods", "db-0")


def start_hold(shop, drain, wait=BUSY, *flags):
    pod = shop.run_pod("runner", labels={"busy": "true"})
    protect(shop, "runner", wait)
    drain(*flags)
    eventually(lambda: is_marked(shop, pod) or not shop.get("pods", "runner"), "the pod is held")
    return pod


def protect(shop, pod, wait):
    apply(shop, policy_for(shop, wait))
    eventually(lambda: shop.evict(pod, "?dryRun=All").code == 429, "the policy is in effect")


def meet_condition(shop, drain):
    start_hold(shop, drain)
    set_busy(shop, busy=False)


def delete_when_idle(shop, drain):
    meet_condition(shop, drain)
    shop.cluster.api("DELETE", shop.path("pods", "runner"))


def delete_in_hold(shop, drain):
    start_hold(shop, drain)
    shop.delete("pods", "runner")


def keep_available(shop, drain, *, replicas=1, has_room=True, wait=KEEP, **spec):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [shop.container]}}
    shop.deploy(replicas=replicas, template=template, **spec)
    protect(shop, shop.pods()[0]["metadata"]["name"], wait)
    if has_room:
        shop.open()
    drain()


def delete_in_surge(shop, drain):
    keep_available(shop, drain, has_room=False)
    eventually(lambda: len(shop.pods()) == 2, "the surge starts")
    (old,) = (pod for pod in shop.pods() if "nodeName" in pod["spec"])
    shop.delete("pods", old["metadata"]["name"])


class Case(NamedTuple):
    play: object
    outcome: str
    reason: str = ""
    pods: int = 1
    tools: tuple = tuple(TOOLS)


THEN_EVICT = ("--deadline=8s", "--then-evict")
CASES = {
    "completed": Case(partial(complete, message="flushed"), "prepared"),
    "condition-met": Case(meet_condition, "prepared"),
    "deleted-when-idle": Case(delete_when_idle, "prepared"),
    "surge": Case(keep_available, "prepared"),
    "turns": Case(partial(keep_available, replicas=2), "prepared", pods=2),
    "recreate": Case(
        partial(keep_available, strategy={"type": "Recreate"}), "not-replaced", "Recreate"
    ),
    "gave-up": Case(
        partial(complete, message="Gave up: 412 left"),
        "unprepared",
        f"responder {FIRST} gave up: 412 left",
    ),
    "limit": Case(
        partial(start_hold, wait=BUSY | {"atMost": "4s"}),
        "unprepared",
        "the limit of ResponderPolicy",
    ),
    "limit-of-surge": Case(
        partial(keep_available, has_room=False, wait=KEEP | {"atMost": "12s"}),
        "unprepared",
        "the limit of ResponderPolicy",
    ),
    "released-from-policy": Case(
        lambda shop, drain: release(shop, start_hold(shop, drain)),
        "unprepared",
        "it was released while it waited for ResponderPolicy",
    ),
    "released-in-turn": Case(
        release_in_turn,
        "unprepared",
        f"it was released while it waited for responder {FIRST}",
        tools=("kubectl",),  # without a policy, a request has no hold
    ),
    "deleted-in-turn": Case(
        delete_in_turn, "unprepared", f"it was deleted while it waited for responder {FIRST}"
    ),
    "deleted-in-hold": Case(
        delete_in_hold, "unprepared", "it was deleted while it waited for ResponderPolicy"
    ),
    "deleted-in-surge": Case(
        delete_in_surge, "unprepared", "it was deleted while it waited for a replacement"
    ),
    "deadline-in-turn": Case(
        lambda shop, drain: start_turn(shop, drain, *THEN_EVICT),
        "unprepared",
        f"a deadline ended the wait for responder {FIRST}",
        tools=("usher",),
    ),
    "deadline-in-hold": Case(
        lambda shop, drain: start_hold(shop, drain, BUSY, *THEN_EVICT),
        "unprepared",
        "ResponderPolicy",
        tools=("usher",),
    ),
}
SCENES = [(name, tool) for name, case in CASES.items() for tool in case.tools]


@pytest.fixture(scope="module")
def controller(tmp_path_factory):
    folder = tmp_path_factory.mktemp("controller")
    with surging() as cluster, controlled(cluster, folder, "--surge") as program:
        yield cluster, program


@pytest.fixture(scope="module")
def drains(controller, tmp_path_factory):
    """Run every scene to its end, and return the futures of its shop and its tool's output."""

    def play(name, tool, shop, folder):
        started = []
        CASES[name].play(shop, lambda *flags: started.append(TOOLS[tool](shop, folder, *flags)))
        return shop, started[0].wait()

    with ThreadPoolExecutor(6) as pool:
        return {
            scene: pool.submit(play, *scene, Shop(controller[0]), tmp_path_factory.mktemp("drain"))
            for scene in SCENES
        }


def follow_recipe(program, namespace):
    """Run the page's command on the log. The fake kubelet does not serve ``kubectl logs``."""
    (script,) = (each for each in blocks(page("troubleshooting.md"), "sh") if "pod left" in each)
    log = "".join(f"{json.dumps(line)}\n" for line in program.log())
    printed = subprocess.check_output(
        ["bash", "-c", script.partition("|")[2]], input=log, text=True
    )
    rows = (line.split("\t") for line in printed.splitlines())
    return [row for row in rows if row[1].startswith(f"{namespace}/")]


@pytest.mark.parametrize(("name", "tool"), SCENES)
def test_each_pod_gets_one_outcome(controller, drains, name, tool):
    (_, program), case = controller, CASES[name]
    shop, output = drains[name, tool].result()
    eventually(lambda: len(follow_recipe(program, shop.namespace)) >= case.pods, "it is logged")
    rows = follow_recipe(program, shop.namespace)
    assert len(rows) == case.pods, rows
    for _, pod, node, asked_by, _, outcome, reason in rows:
        assert (node, outcome) == (shop.name, case.outcome), reason
        assert ASKED_BY[tool] in asked_by.split(",")
        assert case.reason in reason
        if tool == "usher":
            summary = output.partition(" pods are gone")[2]
            assert (pod in summary, case.reason in summary) == (outcome != "prepared", True), output
    sample = f'{{outcome="{case.outcome}",resource_namespace="{shop.namespace}"}} {case.pods}.0'
    assert f"usher_controller_pod_outcomes_total{sample}" in program.ask("/metrics")[1]
    if case.outcome == "unprepared":
        (event,) = eventually(lambda: warnings(shop, "LeftUnprepared"), "the pod has an Event")
        assert case.reason in event
    else:
        assert warnings(shop, "LeftUnprepared") == []


def test_line_has_each_responder_with_its_seconds_and_last_message(controller, drains):
    shop, _ = drains["deadline-in-turn", "usher"].result()
    lines = (each for each in controller[1].log() if each["event"] == "pod left")
    (line,) = (each for each in lines if each["namespace"] == shop.namespace)
    (responder,) = line["responders"]
    assert 0 < responder.pop("seconds") <= line["waited_seconds"]
    assert responder == {"name": FIRST, "result": "interrupted", "message": "412 left"}


def test_pod_that_is_deleted_after_a_canceled_drain_has_no_outcome(controller, tmp_path):
    cluster, program = controller
    shop, drains = Shop(cluster), []
    start_turn(shop, lambda: drains.append(UsherDrain(shop, tmp_path, "--timeout=8s")))
    shop.wait_for_reason("evictions", "pod-1-db-0", "CanceledDueToNoRequesters")
    eventually(drains[0].has_ended, "the drain stops")
    shop.delete("pods", "db-0")
    shop.request(shop.run_pod("later"), "drain")

    def reported():
        lines = (each for each in program.log() if each["event"] == "pod left")
        return [each["pod"] for each in lines if each["namespace"] == shop.namespace]

    assert eventually(reported, "the later pod is reported") == ["later"]


def test_dry_runs_name_a_workload_only_if_all_of_its_ready_pods_go(controller):
    shop = Shop(controller[0])
    for name, replicas, strategy in (("one", 1, "Recreate"), ("pair", 2, None), ("web", 1, None)):
        template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [shop.container]}}
        shop.deploy(name, replicas=replicas, template=template, strategy={"type": strategy})
    one, pair, web = (shop.pods(name)[0]["metadata"]["name"] for name in ("one", "pair", "web"))
    shop.open()

    def predicted(*command):
        printed = json.loads(usher(shop, *command, "--dry-run=client", "-o", "json"))
        return [each.rpartition("/")[2] for each in printed["goesDown"]]

    evict = ("evict", "-n", shop.namespace, one, pair, web)
    assert predicted("drain", shop.name) == ["one", "pair", "web"]
    assert predicted(*evict) == ["one", "web"]
    protect(shop, web, KEEP)
    assert predicted("drain", shop.name) == predicted(*evict) == ["one"]
    line = f"No ready pod for a time: {shop.namespace}/Deployment/one."
    assert line in usher(shop, *evict, "--dry-run=client")
