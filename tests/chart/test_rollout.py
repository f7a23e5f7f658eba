"""The values files and the query of the rollout in docs/guards.md."""

import json
from functools import cache
from itertools import pairwise
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from cli.command_line.policy_options import PolicyOptions
from rules.catalog import GUARDS
from tests.chart.promtool import STALE, WEBHOOK, Metrics, becomes, target
from tests.docs.rollout import FILES, PAGE, TENANTS
from tests.examples.shell import blocks
from tools.generate.chart_values import CHART
from tools.generate.rendering import NAMESPACE, render

pytestmark = pytest.mark.e2e

STRICTNESS = ("off", "audit", "warn", "deny")
DAY = 24 * 60
"""In minutes."""


def applied(*steps):
    """Render the values that a release has after these steps."""
    with TemporaryDirectory() as folder:
        for step in steps:
            Path(folder, step).write_text(FILES[step])
        return render({}, *(f"--values={folder}/{step}" for step in steps))


@cache
def rendered(step):
    """Render a step on top of the earlier ones, or else the chart's defaults."""
    return applied(*list(FILES)[: list(FILES).index(step) + 1]) if step in FILES else render({})


def modes(chart, namespace):
    """Return each guard's mode, as Usher reads it from the workload's flags."""
    pod = chart.one("Deployment")["spec"]["template"]["spec"]
    arguments = [each for container in pod["containers"] for each in container["args"]]

    def values_of(flag):
        return [each.removeprefix(flag) for each in arguments if each.startswith(flag)]

    options = PolicyOptions(enforce=values_of("--enforce="), enforce_in=values_of("--enforce-in="))
    policy = options.policy()
    return {name: policy.enforcement_for(GUARDS[name], namespace=namespace) for name in GUARDS}


def failure_policies(step):
    webhooks = (hook for each in rendered(step).objects for hook in each.get("webhooks", ()))
    return {webhook["failurePolicy"] for webhook in webhooks}


@pytest.mark.parametrize("namespace", [*TENANTS, "new"])
def test_no_step_is_more_lenient_than_the_one_before(namespace):
    steps = [modes(rendered(step), namespace) for step in (*FILES, "defaults")]
    assert set(steps[0].values()) == {"audit"}
    for old, new in pairwise(steps):
        assert [g for g in GUARDS if STRICTNESS.index(new[g]) < STRICTNESS.index(old[g])] == []


def test_tenant_that_is_ready_gets_the_defaults_in_the_second_step():
    for namespace in TENANTS[:2]:
        assert modes(rendered("2-tenants.yaml"), namespace) == modes(rendered("defaults"), "new")


def test_page_names_the_guards_that_the_second_step_denies_everywhere():
    named = PAGE.partition("From this step on,")[2].partition("deny everywhere")[0]
    for guard, mode in modes(rendered("2-tenants.yaml"), "new").items():
        assert (f"`{guard}`" in named) is (mode == "deny")


@pytest.mark.parametrize("earlier", [["1-audit.yaml"], ["1-audit.yaml", "2-tenants.yaml"]])
def test_last_step_gives_a_new_namespace_the_defaults(earlier):
    assert modes(applied(*earlier, "3-deny.yaml"), "new") == modes(rendered("defaults"), "new")


@pytest.mark.parametrize("step", ["1-audit.yaml", "2-tenants.yaml"])
def test_earlier_file_takes_the_release_back_to_its_step(step):
    for namespace in (*TENANTS, "new"):
        assert modes(applied(*FILES, step), namespace) == modes(rendered(step), namespace)


def test_nothing_fails_closed_before_the_last_step():
    assert list(map(failure_policies, FILES)) == [{"Ignore"}, {"Ignore"}, {"Fail", "Ignore"}]


def test_audit_mode_overrides_the_modes_of_a_namespace():
    own = {"team-a": {"target-truth": "deny", "first-sync": "off"}}
    chart = render({"audit": True, "enforceIn": own})
    expected = dict.fromkeys(GUARDS, "audit") | {"first-sync": "off"}
    assert modes(chart, "team-a") == expected


def test_null_removes_a_namespace_or_one_of_its_modes():
    assert "--enforce-in" not in render({"enforceIn": {"a": None, "b": {"first-sync": None}}}).text


@pytest.mark.parametrize(("mode", "is_granted"), [("warn", True), ("off", False)])
def test_guard_that_is_on_in_only_one_namespace_gets_its_permission(mode, is_granted):
    own = {"123": {"responder-identity": mode}}
    chart = render({"enforce": dict.fromkeys(GUARDS, "off"), "enforceIn": own})
    assert ("[subjectaccessreviews]" in chart.text) is is_granted
    assert modes(chart, "123")["responder-identity"] == mode


def dashboard_query():
    panels = json.loads((CHART / "files" / "dashboard.json").read_text())["panels"]
    (panel,) = (each for each in panels if each["title"] == "Guard violations by namespace")
    query = panel["targets"][0]["expr"]
    return query.replace("$__range", "7d").replace("$namespace", NAMESPACE).replace("$job", ".*")


def page_query():
    (query,) = (each for each in blocks(PAGE, "promql") if "guard_violations" in each)
    return query


@pytest.mark.parametrize("query", [page_query, dashboard_query])
def test_query_names_the_namespaces_that_violated_a_guard_in_the_last_week(query):
    def exists(start, end):
        return lambda now: 1 if start <= now < end else STALE if now == end else None

    metrics, deleted = Metrics(minutes=9 * DAY), target("usher-old", "webhook-health")
    metrics.scrape_minutes = 4  # promtool loads at most 10,000 samples
    for namespace, scraped, value in (
        ("once", WEBHOOK, becomes(1, before=None, minute=5 * DAY)),
        ("again", WEBHOOK, becomes(2, before=1, minute=5 * DAY)),
        ("before-an-upgrade", deleted, exists(3 * DAY, 4 * DAY)),
        ("fixed", WEBHOOK, becomes(3, before=None, minute=DAY)),
        ("fixed-before-an-upgrade", deleted, exists(DAY, 4 * DAY)),
    ):
        labels = {"guard": "requester-identity", "resource_namespace": namespace}
        metrics.set("usher_webhook_guard_violations_total", scraped, value, **labels)
    named = metrics.label_values(query(), "resource_namespace")
    assert named == {"once", "again", "before-an-upgrade"}
