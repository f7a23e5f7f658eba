"""A step that can do harm has a short warning, which links the one section that explains it."""

import re

import pytest

from tests.docs.answer import Answer
from tests.examples.shell import ROOT

_RESTARTS = re.compile(
    r"\[restarts? the pods?\]\((docs/)?(concepts\.md)?#changing-a-pod-template\)"
)
_PAGES = [ROOT / "README.md", *sorted(ROOT.glob("docs/*.md"))]
_GUIDES = [each for each in _PAGES if each.name != "concepts.md"]


def _steps(text):
    """Split Markdown into paragraphs, list items and table rows, each on one line."""
    return [" ".join(each.split()) for each in re.split(r"\n\n|\n(?=\||- |\d+\. )", text)]


def _offenders(is_wrong):
    texts = {each.name: each.read_text(encoding="utf-8") for each in _GUIDES}
    return [(name, step) for name, text in texts.items() for step in _steps(text) if is_wrong(step)]


@pytest.mark.parametrize("path", ["docs/keep-available.md", "docs/surge.md"])
def test_page_links_the_opt_out_before_it_enables_surge(path):
    before, step, _ = (ROOT / path).read_text(encoding="utf-8").partition("surge.enabled=true")
    assert step
    assert "#opt-out)" in before


def test_node_pool_guide_links_the_opt_out_where_it_says_to_enable_surge():
    steps = _steps(Answer("node-pool-upgrade.md", "Before you start").text)
    (step,) = (each for each in steps if "[enable surge]" in each)
    assert "#opt-out)" in step


def test_quick_start_needs_no_opt_out_because_it_surges_only_its_demo():
    text = (ROOT / "docs/quick-start.md").read_text(encoding="utf-8")
    blocks = re.findall(r"```.*?```", text, re.DOTALL)
    (policy,) = (each for each in blocks if "keepAvailable" in each)
    assert re.search(r"podSelector:\s*{?matchLabels:\s*{?app: usher-demo-", policy)
    assert not any("keep-available.yaml" in each for each in blocks)


@pytest.mark.parametrize(
    ("page", "heading", "action"),
    [
        ("node-health.md", "Enable it", "Add the lead"),
        ("surge.md", "Enable surge", "label the Deployment's pods"),
        ("surge.md", "Opt out", "Give the pod template the label"),
        ("node-pool-upgrade.md", "If a replacement pod stays Pending", "Honor"),
        ("native-api.md", "Migrate from CRDs to the native API", "move the responders"),
        ("native-api.md", "Go back to CRDs", "move the responders"),
        ("drain-tools.md", "descheduler", "request-evict-only"),
        ("responders.md", "Registering and priorities", "add them to the pod template"),
        ("policies.md", "Register your own responders", "kubectl rollout restart"),
        ("findings.md", "no-readiness-probe", "readinessProbe"),
        ("findings.md", "missing-responders", "kubectl rollout restart"),
        ("findings.md", "replacement-denied", "Correct the policy"),
    ],
)
def test_step_that_changes_a_pod_template_says_that_it_restarts_the_pods(page, heading, action):
    step = next(each for each in _steps(Answer(page, heading).text) if action in each)
    assert _RESTARTS.search(step)


@pytest.mark.parametrize(
    ("page", "heading", "warning", "step"),
    [
        ("node-health.md", "Enable it", "[restarts the pods]", "tolerations:"),
        ("surge.md", "Enable surge", "[restarts the pods]", "kubectl patch"),
        ("surge.md", "Opt out", "strategy `Recreate`", "usher.dev/surge"),
        ("responders.md", "Try it", "`gate=hold` and `audit=false`", "```python"),
        ("outages.md", "Fail closed", "Every eviction", "kubectl label"),
        ("incidents.md", "Switch Usher off", "without its policies and responders", "helm upgrade"),
    ],
)
def test_warning_precedes_its_step(page, heading, warning, step):
    before, found, _ = " ".join(Answer(page, heading).text.split()).partition(step)
    assert found
    assert warning in before


@pytest.mark.parametrize(
    ("page", "heading", "facts"),
    [
        ("concepts.md", "Changing a pod template", ["restarts the pods", "policy", "responder"]),
        ("concepts.md", "Relaxing a PDB", ["go down", "policy first", "AlwaysAllow"]),
        ("surge.md", "Opt out", ["the old and the new pod run at the same time", "corrupt"]),
    ],
)
def test_each_hazard_has_a_section_that_explains_it(page, heading, facts):
    text = " ".join(Answer(page, heading).text.split())
    assert [fact for fact in facts if fact not in text] == []


def test_only_concepts_explains_what_a_rollout_skips():
    clause = re.compile(r"can stop without|skips policies and responders|starts a rollout")
    assert _offenders(clause.search) == []


def test_warning_of_a_restart_is_a_link():
    def is_unlinked(step):
        prose = re.sub(r"`[^`]+`", "", step)
        return "(restarts the pods)" in prose

    assert _offenders(is_unlinked) == []


def test_step_that_relaxes_a_pdb_links_the_explanation():
    relaxes = re.compile(r"(relax|delete) (the|its|that) PDB", re.IGNORECASE)
    assert _offenders(lambda step: relaxes.search(step) and "#relaxing-a-pdb" not in step) == []


def test_step_that_adds_a_replica_says_that_the_workload_must_be_able_to_run_twice():
    adds = re.compile(
        r"(?<!not )\b(add|ask for|give it) (a|a second|another) replica", re.IGNORECASE
    )
    assert _offenders(lambda step: adds.search(step) and "run twice" not in step) == []


def test_link_about_running_twice_leads_to_the_opt_out():
    wrong = re.compile(r"run twice\]\((?![^)]*#opt-out\))")
    assert _offenders(wrong.search) == []
