"""The short warnings of remedies, and their explanations."""

from rules.text.hazards import (
    IF_IT_MAY_GO_DOWN,
    IF_IT_MAY_LOSE_A_POD,
    RESTARTS,
    find_hazards,
    link_restarts,
)


def test_each_hazard_is_explained_once_and_only_if_a_remedy_warns_of_it():
    remedies = [
        f"{IF_IT_MAY_GO_DOWN}, lower minAvailable",
        f"{IF_IT_MAY_LOSE_A_POD}, raise maxUnavailable",
        f"add a probe {RESTARTS}",
    ]
    labels = [each.label for each in find_hazards(remedies)]
    assert labels == ["Restarting pods:", "Relaxing a PDB:"]
    assert find_hazards(["add a node"]) == []


def test_only_a_restart_is_harmless_to_an_unprotected_workload():
    remedies = [f"{IF_IT_MAY_GO_DOWN}, lower minAvailable", f"add a probe {RESTARTS}"]
    assert [each.label for each in find_hazards(remedies, [])] == ["Relaxing a PDB:"]


def test_warning_of_a_restart_is_linked_even_across_a_line_break():
    linked = link_restarts("add a probe (restarts\nthe pods)")
    assert linked == "add a probe ([restarts\nthe pods](concepts.md#changing-a-pod-template))"
