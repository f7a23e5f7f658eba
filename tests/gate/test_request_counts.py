"""Counts Usher's API requests during a drain under ``keepAvailable``, in virtual time.

The simulated API server has no autoscalers, field managers or validating webhook, so a real one
gets about five more requests for each pod. ``make bench NAME=outage`` counts those.
"""

from collections import Counter
from datetime import timedelta
from functools import partial
from typing import NamedTuple

import pytest

from cluster.drain.hold.nodes import NodeReader
from controller.add_ons.surge.reconciler import SurgeSettings
from tests.fakes import stateful_set_cluster
from tests.fakes.hold_cluster import BEGIN
from tests.gate.model import availability_api, availability_model, usher
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    SPARE,
    DrainSpec,
    Scene,
    WorkloadSpec,
)

NODE = "node-0"
VERBS = ("get", "list", "create", "replace", "apply", "merge", "delete")


class Request(NamedTuple):
    seconds: float
    """Since the drain began."""
    kind: str
    event: dict | None


class RecordingLink:
    """Records the requests that a process makes through its link, except for watches."""

    def __init__(self, link, who, requests):
        self._link, self._who, self._requests = link, who, requests

    def __getattr__(self, name):
        member = getattr(self._link, name)
        if name == "evict":
            return self._evict
        if name not in VERBS:
            return member

        def record(resource, *arguments, **options):
            target = "/".join(filter(None, (resource.name, options.get("subresource"))))
            seconds = self._link._world.seconds - BEGIN
            event = arguments[-1] if target == "events" and name != "list" else None
            self._requests.append(Request(seconds, f"{self._who} {name} {target}", event))
            return member(resource, *arguments, **options)

        return record

    def _evict(self, *arguments, **options):
        seconds = self._link._world.seconds - BEGIN
        self._requests.append(Request(seconds, f"{self._who} create pods/eviction", None))
        return self._link.evict(*arguments, **options)


def drain(*workloads):
    """Drain one node with these workloads, and return Usher's requests."""
    requests = []

    def recording(link_type, who):
        return lambda world, loss: RecordingLink(link_type(world, loss), who, requests)

    with pytest.MonkeyPatch.context() as patch:
        controller = recording(availability_api.SurgeLink, "controller")
        patch.setattr(availability_model, "SurgeLink", controller)
        patch.setattr(
            stateful_set_cluster, "GateLink", recording(stateful_set_cluster.GateLink, "gate")
        )
        patch.setattr(usher, "SurgeSettings", partial(SurgeSettings, patience=timedelta.max))
        result = availability_model.run(0, Scene(workloads, (DrainSpec(NODE),)))
    assert not result.violations, result.report()
    return requests


def single(name, kind="Deployment", startup=5, **options):
    options |= {"startup": startup, "grace": 2, "reports_steps": startup > 5}
    return WorkloadSpec(name, kind, (NODE,), LONG_LIMIT, **options)


def requests_per_pod(deployments, startup=5):
    workloads = [single(f"web{number}", startup=startup) for number in range(deployments)]
    requests = drain(*workloads, single("db", "StatefulSet", startup))
    kinds = Counter(each.kind for each in requests if each.seconds >= 0)
    return {kind: count / (deployments + 1) for kind, count in kinds.most_common()}


def test_surge_records_each_event_once_for_the_pod_and_its_deployment():
    events = filter(None, (each.event for each in drain(single("web"))))
    assert [(each["involvedObject"]["kind"], each["reason"]) for each in events] == [
        ("Pod", "EvictionHeld"),
        ("Deployment", "ReplacingPod"),
        ("Pod", "ReplacingPod"),
        ("Deployment", "ReplacementReady"),
        ("Pod", "ReplacementReady"),
    ]


def test_each_process_has_one_reader_of_nodes(monkeypatch):
    readers, create = Counter(), NodeReader.__init__

    def count(reader, link, *arguments):
        readers[link] += 1
        create(reader, link, *arguments)

    monkeypatch.setattr(NodeReader, "__init__", count)
    drain(single("web"))
    assert list(readers.values()) == [1, 1, 1]  # two gates and the controller


@pytest.mark.slow
def test_api_requests_per_pod_do_not_grow_with_the_number_of_pods_on_the_node():
    few, many = requests_per_pod(10), requests_per_pod(30)
    assert sum(few.values()) <= 38, few
    assert controller_requests(many) <= 1.1 * controller_requests(few), (few, many)
    assert many["controller replace evictionholds"] <= 2.5
    assert many["controller get pods"] + many["controller list pods"] <= 4


@pytest.mark.slow
def test_pods_that_start_in_40_seconds_stay_within_their_request_budget():
    kinds = requests_per_pod(10, startup=40)
    assert sum(kinds.values()) <= 51, kinds
    assert "controller list events" not in kinds
    assert kinds["controller get pods"] <= 1
    assert kinds["controller replace evictionholds"] <= 3
    assert kinds["controller apply evictions/status"] <= 4


@pytest.mark.parametrize(
    ("kind", "replicas", "at_most"),
    [("Deployment", 1, 120), ("Deployment", 2, 120), ("StatefulSet", 4, 600)],
)
def test_healthy_replacements_cause_no_list_of_events(kind, replicas, at_most):
    options = {"startup": 40, "recreation": 8, "reports_steps": True}
    requests = drain(WorkloadSpec("web", kind, (NODE,) * replicas, at_most, **options))
    assert "controller list events" not in {each.kind for each in requests}


def reads_of_the_size(kind, replicas, **options):
    requests = drain(WorkloadSpec("web", kind, (NODE,) * replicas, LONG_LIMIT, **options))
    return sum(each.kind == f"controller get {kind.lower()}s/scale" for each in requests)


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_pods_that_are_replaced_at_once_cause_no_read_of_their_workloads_size(kind):
    assert reads_of_the_size(kind, 4, startup=40, grace=30) == 0


@pytest.mark.parametrize("replicas", [4, 8])
@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_late_replacement_causes_at_most_one_read_of_the_size(kind, replicas):
    assert 0 < reads_of_the_size(kind, replicas, recreation=8, grace=30) <= replicas


def test_size_is_read_less_than_twice_a_minute_while_a_replacement_is_denied():
    assert reads_of_the_size("Deployment", 2, recreation=600) < 2 * 11


def controller_requests(kinds):
    """The gate's reads follow the retries, and the model's two workers make a full node slow."""
    return sum(count for kind, count in kinds.items() if kind.startswith("controller"))


@pytest.mark.slow
@pytest.mark.parametrize("budget", [0, 1], ids=["no PDB", "PDB"])
def test_ten_minutes_of_holding_pods_cause_api_requests_only_for_retries_and_renewals(budget):
    surged = [single(f"web{number}", startup=700, budget=budget) for number in range(3)]
    nodes, options = (NODE, SPARE), {"is_tied": True, "budget": budget}
    standby = WorkloadSpec("cache", "StatefulSet", nodes, LONG_LIMIT, **options)
    requests = drain(*surged, single("db", "StatefulSet"), standby)
    kinds = Counter(each.kind for each in requests if 60 <= each.seconds < 660)
    pods, retries, renewals = 5, 600 / 5, 600 / 30
    assert kinds.pop("gate get pods") <= pods * retries
    for kind in ("gate replace evictionholds", "gate merge evictionrequests"):
        assert kinds.pop(kind) <= pods * (renewals + 1)
    # Usher may not watch nodes. The pods of a node share these reads.
    assert kinds.pop("gate get nodes") <= 2 * retries  # by two replicas
    assert kinds.pop("controller get nodes") <= 600 / 2
    # A heartbeat and a read of the Deployment every five minutes, and renewed watches.
    assert kinds.total() <= pods * 20, kinds
