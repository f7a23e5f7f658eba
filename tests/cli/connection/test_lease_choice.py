"""Which Lease the commands choose, and what the search costs."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest

from cli.connection.running_controller.choice import (
    FoundLeases,
    is_controller_lease,
    registered_lease,
)
from cli.connection.running_controller.search import refresh_leases, search_leases
from cluster.failures import NotFound, ServerFailure
from cluster.leases.controller_lease import PAUSED
from cluster.resources import LEASES
from cluster.responses.listing import ListQuery
from drain.objects.key import Key
from tests.fakes.lists import FakeLists, Listed

NOW = datetime(2026, 7, 1, tzinfo=UTC)
DEFAULTS = (Key("usher-system", "usher-controller"), Key("kube-system", "usher-controller"))
OLD, NEW = DEFAULTS[0], Key("platform", "usher-controller")
SIBLING = Key("platform", "prod-controller")


def lease(age, annotations=None):
    renewed = (NOW - timedelta(seconds=age)).isoformat()
    spec = {"holderIdentity": "a", "leaseDurationSeconds": 15, "renewTime": renewed}
    return {"metadata": {"annotations": annotations or {}}, "spec": spec}


STANDING_DOWN = {"usher.dev/upstream-controller": "active"}
CHOICES = {
    "leader before the registered one": ({OLD: lease(60), NEW: lease(1)}, [OLD], NEW),
    "leader that stands down": ({OLD: lease(60), NEW: lease(1, STANDING_DOWN)}, [], NEW),
    "leader that is not paused": ({OLD: lease(1, {PAUSED: ""}), NEW: lease(2)}, [], NEW),
    "registered leader that is paused": ({OLD: lease(1), NEW: lease(2, {PAUSED: ""})}, [NEW], NEW),
    "registered leader": ({OLD: lease(1), NEW: lease(2)}, [NEW], NEW),
    "leader in a default namespace": ({OLD: lease(2), NEW: lease(-3600)}, [], OLD),
    "stopped last": ({OLD: lease(90), NEW: lease(60)}, [], NEW),
    "Service with a prefix": (
        {OLD: lease(60), NEW: lease(90)},
        [Key("platform", "x-usher-controller")],
        NEW,
    ),
    "same namespace": ({NEW: lease(60), SIBLING: lease(90)}, [SIBLING], SIBLING),
    "webhook URL": ({OLD: lease(60), SIBLING: lease(90)}, [Key("", SIBLING.name)], SIBLING),
}


@pytest.mark.parametrize(("documents", "registered", "chosen"), CHOICES.values(), ids=CHOICES)
def test_expected_lease_is_chosen_among_the_candidates(documents, registered, chosen):
    assert FoundLeases(DEFAULTS, documents, NOW, registered).choose().lease == chosen


@pytest.mark.parametrize(
    ("other", "age", "registered", "counts"),
    [
        pytest.param(NEW, 1, [OLD, NEW], True, id="second release"),
        pytest.param(OLD._replace(name="b-controller"), 1, [], True, id="default namespace"),
        pytest.param(NEW, 60, [OLD, NEW], False, id="stopped"),
        pytest.param(NEW, 1, [OLD], False, id="tenant"),
    ],
)
def test_second_lease_counts_if_it_is_held_in_a_namespace_of_usher(other, age, registered, counts):
    found = FoundLeases(DEFAULTS, {OLD: lease(1), other: lease(age)}, NOW, registered)
    assert set(found.held_leases) == ({OLD, other} if counts else {OLD})


@pytest.mark.parametrize("other", [lease(60), lease(1)], ids=["unused", "held"])
@pytest.mark.parametrize("named", [lease(90), lease(1, {PAUSED: ""})], ids=["unused", "paused"])
def test_named_lease_is_shown_and_another_leader_is_mentioned(named, other):
    found = FoundLeases([OLD], {OLD: named, NEW: other}, NOW, [NEW])
    assert found.choose().lease == OLD
    is_mentioned = any(
        doubt.endswith("holds platform/usher-controller") for doubt in found.doubts()
    )
    assert is_mentioned == (other == lease(1))


@pytest.mark.parametrize(
    ("name", "annotation", "expected"),
    [
        ("usher-controller", "other", True),
        ("prod-controller", "usher.dev/wait-limit", True),
        ("prod-controller", PAUSED, False),
        ("pusher-controller", "other", False),
    ],
)
def test_leases_of_other_programs_are_ignored(name, annotation, expected):
    assert is_controller_lease({"name": name, "annotations": {annotation: ""}}) is expected


@pytest.mark.parametrize(
    ("webhook", "annotations", "expected"),
    [
        ("validate.usher.dev", {"meta.helm.sh/release-namespace": "platform"}, SIBLING),
        ("validate.usher.dev", {}, Key("", SIBLING.name)),
        ("validate.example.com", {}, None),
    ],
)
def test_lease_name_is_derived_from_a_webhook_configuration_that_uses_a_url(
    webhook, annotations, expected
):
    configuration = {
        "metadata": {"name": "prod", "annotations": annotations},
        "webhooks": [{"name": webhook, "clientConfig": {"url": "https://localhost"}}],
    }
    assert registered_lease(configuration) == expected


class ApiServer(FakeLists):
    """Serves Leases, and records the requests."""

    time = SimpleNamespace(now=lambda: NOW)

    def __init__(self, leases, list_failure=None):
        self.leases, self.list_failure, self.requests = leases, list_failure, []

    async def get(self, _, key):
        self.requests.append(key)
        if key not in self.leases:
            raise NotFound("not found")
        return self.leases[key]

    async def answer_list(self, query):
        if query.resource != LEASES:
            self.requests.append(query.resource)
            return Listed([])
        self.requests.append(query)
        if self.list_failure:
            raise self.list_failure
        return Listed(each | {"metadata": key._asdict()} for key, each in self.leases.items())


async def test_lease_refresh_makes_one_api_request_until_the_leader_changes():
    server = ApiServer({OLD: lease(1)})
    found = await search_leases(server, DEFAULTS)
    cheap_list = ListQuery(
        LEASES, fields="metadata.namespace!=kube-node-lease", is_cache_enough=True
    )
    assert server.requests == [*DEFAULTS, cheap_list]
    server.requests.clear()
    found = await refresh_leases(server, found)
    assert server.requests == [OLD]
    server.leases = {OLD: lease(60), NEW: lease(1)}
    assert (await refresh_leases(server, found)).choose().lease == NEW


async def test_failed_list_is_reported_and_the_default_lease_is_used():
    found = await search_leases(ApiServer({OLD: lease(60)}, ServerFailure("timeout")), DEFAULTS)
    assert found.choose().lease == OLD
    assert list(found.doubts()) == [
        "whether a controller runs with another Lease: cannot list Leases: timeout"
    ]
