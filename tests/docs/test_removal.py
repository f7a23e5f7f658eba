"""What a guide switches off in the cluster, the steps that remove its feature switch on again."""

import pytest

from tests.docs.answer import Answer
from tests.examples.shell import page

_UNINSTALL = ("upgrade-and-uninstall.md", "Uninstall")


@pytest.mark.parametrize(
    "section",
    [
        ("drain-tools.md", "Vertical Pod Autoscaler"),
        ("surge.md", "Disable surge"),
        ("keep-available.md", "Remove the policy"),
        _UNINSTALL,
    ],
)
def test_guide_and_removals_name_the_setting_of_the_vertical_pod_autoscaler(section):
    assert "minReplicas: 1`" in Answer(*section).text


def test_uninstalling_warns_first_and_restores_taint_eviction():
    before_helm = Answer(*_UNINSTALL).text.partition("helm uninstall")[0]
    assert "releases every held pod" in before_helm
    assert "node-health.md#disable-it" in before_helm
    assert "#turn-taint-eviction-on-again" in Answer("node-health.md", "Disable it").text


def test_guide_to_node_health_leaves_taint_eviction_on():
    turn_on = Answer("node-health.md", "Turn taint eviction on again").text
    assert "Remove `-taint-eviction-controller`" in turn_on
    assert "-taint-eviction-controller" not in page("node-health.md").replace(turn_on, "")
