"""The counter of violations by guard and namespace."""

from prometheus_client import CollectorRegistry

from cluster._process.metrics import MetricFactory
from rules.evaluate import Policy
from rules.rule import Enforcement
from tests.builders.reviews import eviction_request, review
from tests.webhook.running import running
from webhook._violation_counter import MAX_SERIES, OTHER_NAMESPACES, GuardViolationCounter

METRIC = "usher_webhook_guard_violations_total"
GUARD = "response-budget"


def counted(namespaces):
    registry = CollectorRegistry()
    counter = GuardViolationCounter(MetricFactory(registry, "usher_webhook_"))
    for namespace in namespaces:
        counter.count(GUARD, namespace)
    (family,) = registry.collect()
    samples = (each for each in family.samples if each.name == METRIC)
    return {each.labels["resource_namespace"]: each.value for each in samples}


def test_guards_are_counted_in_every_mode_that_checks_them(tmp_path):
    modes = {f"team-{mode}": mode for mode in Enforcement}
    policy = Policy(response_budget=0, namespace_enforcement={GUARD: modes})
    pod = {"spec": {"evictionResponders": [{"name": "acme.io/drain", "priority": 1000}]}}
    with running(tmp_path, policy=policy) as site:
        for namespace, mode in modes.items():
            reply = site.call(review("CREATE", pod, kind=("", "v1", "Pod"), namespace=namespace))
            assert reply.response["allowed"] is (mode != Enforcement.DENY)
            count = site.metric(METRIC, guard=GUARD, resource_namespace=namespace)
            assert count == int(mode != Enforcement.OFF)
        assert not site.call(review("CREATE", eviction_request(intent="x"))).response["allowed"]
        assert site.metric(METRIC) == 3, "built-in rules are not counted"


def test_namespaces_beyond_the_limit_share_one_series():
    counts = counted([*(f"team-{number}" for number in range(MAX_SERIES + 50)), "team-0"])
    assert len(counts) == MAX_SERIES + 1
    assert (counts["team-0"], counts[OTHER_NAMESPACES]) == (2, 50)


def test_text_that_is_no_namespace_name_never_becomes_a_label():
    assert counted(["", "a" * 64, 'a"\n', "other"]) == {OTHER_NAMESPACES: 3, "other": 1}
