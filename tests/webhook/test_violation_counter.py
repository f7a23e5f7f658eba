"""The counters of violations by namespace."""

from msgspec.structs import replace
from prometheus_client import CollectorRegistry

from cluster.process.metrics import MAX_SERIES, OTHER_NAMESPACES, MetricFactory, NamespaceCounter
from rules.evaluate import EnforcementPolicy, Verdict, Violation
from rules.field import Path, required
from rules.rule import DenialReason, Enforcement
from tests.builders.reviews import NOW, encoded, eviction_request, review
from tests.webhook.running import running
from webhook.metrics import WebhookMetrics
from webhook.review import decode

METRIC = "usher_webhook_guard_violations_total"
BY_MODE = "usher_webhook_namespace_violations_total"
GUARD = "response-budget"


def counted(namespaces):
    registry = CollectorRegistry()
    counter = NamespaceCounter(
        MetricFactory(registry, "usher_webhook_"), "guard_violations", "Violations", "guard"
    )
    for namespace in namespaces:
        counter.count(namespace, GUARD)
    (family,) = registry.collect()
    samples = (each for each in family.samples if each.name == METRIC)
    return {each.labels["resource_namespace"]: each.value for each in samples}


def test_guards_are_counted_in_every_mode_that_checks_them(tmp_path):
    modes = {f"team-{mode}": mode for mode in Enforcement}
    policy = EnforcementPolicy(response_budget=0, namespace_enforcement={GUARD: modes})
    pod = {"spec": {"evictionResponders": [{"name": "acme.io/drain", "priority": 1000}]}}
    with running(tmp_path, policy=policy) as site:
        for namespace, mode in modes.items():
            reply = site.call(review("CREATE", pod, kind=("", "v1", "Pod"), namespace=namespace))
            assert reply.response["allowed"] is (mode != Enforcement.DENY)
            count = site.metric(METRIC, guard=GUARD, resource_namespace=namespace)
            assert count == int(mode != Enforcement.OFF)
            labels = {"rule": GUARD, "resource_namespace": namespace, "enforcement": mode}
            assert site.metric(BY_MODE, **labels) == count
        assert not site.call(review("CREATE", eviction_request(intent="x"))).response["allowed"]
        assert site.metric(METRIC) == 3, "built-in rules are not counted"


def test_built_in_rule_is_counted_in_its_namespace_except_in_a_dry_run(tmp_path):
    with running(tmp_path) as site:
        for namespace, is_dry_run in (("real", False), ("dry", True)):
            call = review("CREATE", eviction_request(intent="x"), dryRun=is_dry_run)
            call["request"]["namespace"] = namespace
            assert not site.call(call).response["allowed"]
        assert site.metric(BY_MODE, resource_namespace="real", enforcement="deny") == 1
        assert site.metric(BY_MODE) == 1


def test_cluster_scoped_object_has_an_empty_namespace():
    assert counted([""]) == {"": 1}


def test_namespaces_beyond_the_limit_share_one_series():
    counts = counted([*(f"team-{number}" for number in range(MAX_SERIES + 50)), "team-0"])
    assert len(counts) == MAX_SERIES + 1
    assert (counts["team-0"], counts[OTHER_NAMESPACES]) == (2, 50)


def test_warnings_do_not_use_up_the_series_for_denials():
    metrics, call = WebhookMetrics(), decode(encoded(review("CREATE", eviction_request())), NOW)

    def record(namespace, mode):
        violation = Violation(GUARD, required(Path("spec")), mode, DenialReason.INVALID)
        metrics.record_validation(replace(call, namespace=namespace), Verdict((violation,)), 0)

    def count(namespace, mode):
        labels = {"rule": GUARD, "enforcement": mode, "resource_namespace": namespace}
        return metrics.registry.get_sample_value(BY_MODE, labels)

    for mode in (Enforcement.WARN, Enforcement.DENY):
        for number in range(MAX_SERIES + 1):
            record(f"team-{number}", mode)
        assert count(f"team-{MAX_SERIES - 1}", mode) == count(OTHER_NAMESPACES, mode) == 1


def test_text_that_is_no_namespace_name_never_becomes_a_label():
    assert counted(["a" * 64, 'a"\n', "other"]) == {OTHER_NAMESPACES: 2, "other": 1}
