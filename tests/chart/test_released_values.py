"""Values of the released charts keep their meaning."""

from pathlib import Path

import pytest

from tests.chart.parameters import parsed
from tests.chart.released import CHART_364830D, RELEASED
from tools.generate.chart_values import Values, default_values
from tools.generate.rendering import REGISTRY, containers, render

pytestmark = pytest.mark.e2e


@pytest.mark.parametrize("chart", RELEASED, ids=lambda path: path.stem)
def test_a_released_values_file_is_accepted_whole(chart: Path) -> None:
    values = default_values(chart)
    values["image"]["registry"] = REGISTRY
    found = containers(render(values).all("Deployment"))
    settings = {each["name"]: parsed(each["args"])[1] for each in found}
    assert settings.keys() == {"certs", "webhook", "controller"}
    assert bool(settings["controller"]["request_ttl"]) == (chart != CHART_364830D)


@pytest.mark.parametrize("chart", RELEASED[12:], ids=lambda path: path.stem)
@pytest.mark.parametrize("values", [{}, {"service": {"port": 8443}}], ids=["default", "port"])
def test_same_values_keep_the_stored_checksum_of_the_gates_route(chart, values):
    """With another checksum, an ordinary upgrade would make the gate fail closed."""
    old, new = (
        rendered.one("ClusterRole", "usher.dev:one-release-in-a-cluster")["metadata"]["annotations"]
        for rendered in (render(values, chart=chart), render(values))
    )
    assert old["checksum/gate-route"] == new["checksum/gate-route"]


def test_deprecated_workers_value_is_ignored() -> None:
    assert render({"webhook": {"workers": 1}}).objects == render({}).objects


@pytest.mark.parametrize(("endpoint", "wanted"), [({}, "30s"), ({"interval": "5s"}, "5s")])
def test_service_monitor_interval_is_applied_to_its_endpoints(
    endpoint: Values, wanted: str
) -> None:
    monitor = {"enabled": True, "interval": "30s", "endpoint": endpoint}
    spec = render({"metrics": {"serviceMonitor": monitor}}).one("ServiceMonitor")["spec"]
    assert {each["interval"] for each in spec["endpoints"]} == {wanted}


@pytest.mark.parametrize(
    ("pods", "wanted"),
    [
        ({}, {"validate"}),
        ({"enabled": True}, {"validate", "mutate"}),
        ({"enabled": True, "policies": False}, {"validate"}),
        ({"enabled": False}, set()),
    ],
)
def test_explicitly_enabling_pods_enables_policies(pods: Values, wanted: set[str]) -> None:
    objects = render({"registration": {"pods": pods}}).objects
    names = [hook["name"] for each in objects for hook in each.get("webhooks", ())]
    assert {name.split(".")[1] for name in names if name.startswith("pods.")} == wanted


@pytest.mark.parametrize(
    ("strategy", "wanted"),
    [
        ({"rollingUpdate": {"maxSurge": 2}}, {"maxSurge": 2, "maxUnavailable": 0}),
        ({"rollingUpdate": {"maxSurge": 0}}, {"maxSurge": 0}),
        ({"type": "Recreate"}, None),
    ],
)
def test_strategy_is_merged_with_the_default(strategy: Values, wanted: Values | None) -> None:
    spec = render({"replicas": 4, "strategy": strategy}).one("Deployment")["spec"]
    assert spec["strategy"].get("rollingUpdate") == wanted


def test_filling_in_defaults_keeps_nulls_and_zeros() -> None:
    found = render(
        {
            "reports": {"enabled": True, "resources": None},
            "rbac": {"onlyBundles": False},
            "controller": {"gatePatience": 0},
        }
    )
    job = found.one("CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    assert "resources" not in job["containers"][0]
    assert not [each for each in found.objects if "only-bundles" in each["metadata"]["name"]]
    assert '"--gate-patience=0"' in found.text


@pytest.mark.parametrize(
    ("surge", "releases"),
    [
        ({"enabled": True}, True),
        ({"enabled": True, "releaseReplicas": True}, True),
        ({"enabled": True, "releaseReplicas": False}, False),
        ({"releaseReplicas": True}, False),
    ],
)
def test_permission_to_patch_deployments_is_rendered_only_with_its_admission_policy(
    surge: Values, *, releases: bool
) -> None:
    found = render({"surge": surge})
    rules = [rule for role in found.all("ClusterRole") for rule in role["rules"]]
    assert any("deployments" in r["resources"] and "patch" in r["verbs"] for r in rules) == releases
    assert ("--surge-release-replicas" in found.text) == releases
    for kind in ("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"):
        names = [each["metadata"]["name"] for each in found.all(kind)]
        assert any(name.endswith("-deployments") for name in names) == releases
