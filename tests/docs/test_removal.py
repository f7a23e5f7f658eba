"""What a guide switches off in the cluster, the steps that remove its feature switch on again."""

import pytest

from tests.docs.answer import Answer
from tests.examples.shell import page

_UNINSTALL = ("upgrade-and-uninstall.md", "Uninstall")


@pytest.mark.parametrize(
    ("setting", "guide", "removals"),
    [
        (
            "`-taint-eviction-controller`",
            ("node-health-without-taint-eviction.md", "Turn taint eviction off"),
            [("node-health-without-taint-eviction.md", "Turn taint eviction on again")],
        ),
        (
            "minReplicas: 1`",
            ("drain-tools.md", "Vertical Pod Autoscaler"),
            [("surge.md", "Disable surge"), ("keep-available.md", "Remove the policy"), _UNINSTALL],
        ),
    ],
)
def test_removal_names_the_setting_of_its_guide(setting, guide, removals):
    for section in (guide, *removals):
        assert setting in Answer(*section).text, section


def test_uninstalling_warns_first_and_restores_taint_eviction():
    before_helm = Answer(*_UNINSTALL).text.partition("helm uninstall")[0]
    assert "releases every held pod" in before_helm
    assert "node-health.md#disable-it" in before_helm
    assert "#turn-taint-eviction-on-again" in Answer("node-health.md", "Disable it").text


def test_guide_to_node_health_leaves_taint_eviction_on():
    assert "-taint-eviction-controller" not in page("node-health.md")
