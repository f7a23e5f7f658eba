"""``usher explain``: the reference is complete, and docs/rules.md is fresh."""

import json
import re
from pathlib import Path
from typing import Final

import pytest
import yaml

from cli.explain.reference import rule_docs
from cli.forecast.preflight.catalog import REASONS
from cli.validation.report.checks import CHECKS
from rules import FAMILIES
from rules.catalog import GUARDS, RULES
from rules.mutate import MUTATIONS
from tests.cli.conftest import Usher

DOCS: Final = Path(__file__).parents[2] / "docs"


def test_every_rule_and_check_is_listed_with_its_requirement(usher: Usher) -> None:
    run = usher("explain")
    assert run.exit_code == 0
    for name in (*RULES, *MUTATIONS, *CHECKS):
        assert f"\n  {name} " in run.stdout
        assert rule_docs()[name].requirement in run.stdout
    assert "More about one of them: usher explain RULE" in run.stdout


def test_list_starts_with_the_six_families_and_their_rules(usher):
    headline, *lines = usher("explain").stdout.partition("\n\n")[0].splitlines()
    assert headline.startswith("Rule families:")
    assert len(lines) == 6
    listed = {family: rules.split(", ") for family, rules in (x.split(maxsplit=1) for x in lines)}
    assert listed == {family: list(rules) for family, rules in FAMILIES.items()}


@pytest.mark.parametrize(
    ("name", "labels"),
    [
        ("fixed-pod-responders", ["Restarting pods"]),
        ("spent-budget", ["Running twice", "Relaxing a PDB"]),
        ("bare-pod", []),
    ],
)
def test_each_short_warning_is_explained_once(usher, name, labels):
    run = usher("explain", name)
    assert run.exit_code == 0
    assert re.findall("(Restarting pods|Running twice|Relaxing a PDB):", run.stdout) == labels


def test_no_id_is_used_twice() -> None:
    assert len(rule_docs()) == len(RULES) + len(MUTATIONS) + len(CHECKS) + len(REASONS)


@pytest.mark.parametrize("name", rule_docs())
def test_every_rule_documents_its_requirement_reason_source_and_scope(
    usher: Usher, name: str
) -> None:
    entry = rule_docs()[name]
    assert entry.requirement.endswith(".") or "." in entry.requirement
    assert entry.why
    assert entry.source
    assert entry.applies
    assert "``" not in str(entry)
    run = usher("explain", name)
    for text in (entry.requirement, entry.why, entry.source, *entry.fields):
        assert text in run.stdout


# A declared limit is explained by the fields that declare it instead.
@pytest.mark.parametrize("name", [name for name, entry in rule_docs().items() if not entry.fields])
def test_rules_without_fields_have_examples(name: str) -> None:
    entry = rule_docs()[name]
    changes, judges = (entry.before, entry.after), (entry.admitted, entry.refused)
    wanted, others = (changes, judges) if name in MUTATIONS else (judges, changes)
    assert all(wanted)
    assert not any(others)


def test_a_mutation_says_what_it_changes(usher: Usher) -> None:
    lines = usher("explain", "fill-target-uid").stdout.splitlines()
    assert "  Before: {target: {pod: {name: web-0}}}" in lines
    assert "  Applies to: EvictionRequest: CREATE" in lines
    assert not any("Enforcement:" in line for line in lines)
    assert rule_docs()["trim-requesters"].applies == ("Eviction: UPDATE of status",)
    markdown = usher("explain", "fill-target-uid", "-o", "markdown").stdout
    assert "\n## Mutations\n" in markdown
    assert "- **Before:** `{target: {pod: {name: web-0}}}`\n- **After:** `" in markdown


def test_guards_say_how_to_set_them(usher: Usher) -> None:
    for name, rule in GUARDS.items():
        enforcement = f"Enforcement: {rule.enforcement}; change it with --enforce {name}=MODE"
        assert enforcement in usher("explain", name).stdout


def test_rule_example_is_printed_verbatim(usher: Usher) -> None:
    example = rule_docs()["responder-identity"].example
    assert f"\n  Example:\n\n{example}\n" in usher("explain", "responder-identity").stdout
    markdown = usher("explain", "responder-identity", "-o", "markdown").stdout
    assert f"\n```yaml\n{example}\n```\n" in markdown
    assert len(list(yaml.safe_load_all(example))) == 2
    assert "Example" not in usher("explain", "first-sync").stdout


def test_markdown_escapes_prose_and_leaves_code_alone(usher: Usher) -> None:
    markdown = usher("explain", "-o", "markdown").stdout
    assert "`<domain>/*`" in markdown
    assert re.search(r"\\[<\[*]", re.sub("`[^`]*`|```.*?```", "", markdown, flags=re.DOTALL))


def test_schema_rule_lists_its_fields_and_limits(usher: Usher) -> None:
    run = usher("explain", "max-items")
    assert "Declared by: EvictionRequest: status.conditions (100)" in run.stdout
    assert "             Eviction: status.targetResponders (11)" in run.stdout
    assert "Pod and pod templates: spec.evictionResponders (10)" in run.stdout
    assert "status.responders[].message (4000)" in usher("explain", "max-length").stdout
    assert "spec.intent (Eviction, Withdrawn)" in usher("explain", "enum-values").stdout


def test_rule_lists_the_kinds_and_operations_it_applies_to() -> None:
    assert rule_docs()["immutable-fields"].applies == (
        "EvictionRequest: CREATE, UPDATE",
        "Eviction: CREATE, UPDATE",
    )
    assert rule_docs()["heartbeat-times"].applies == ("Eviction: UPDATE of status",)
    assert rule_docs()["requester-identity"].applies == ("EvictionRequest: CREATE, UPDATE, DELETE",)
    assert rule_docs()["fixed-pod-responders"].applies == (
        "Pod and pod templates: UPDATE, UPDATE of status",
    )


@pytest.mark.parametrize(
    ("name", "hint"),
    [
        ("heartbeet-times", "did you mean 'heartbeat-times'"),
        ("max-itms", "'max-items'"),
        ("zzz", "'usher explain' lists all of them"),
        ("", "'usher explain' lists all of them"),
    ],
)
def test_unknown_rule_exits_2_with_a_suggestion(usher: Usher, name: str, hint: str) -> None:
    run = usher("explain", name)
    assert run.exit_code == 2
    assert hint in run.stderr


def test_unknown_rule_is_repeated_without_its_control_characters(usher: Usher) -> None:
    (line,) = usher("explain", "a\n::error::b\x1b[2J").stderr.splitlines()
    assert r"no rule 'a\x0a::error::b\x1b[2J'" in line


def test_json_output_lists_every_rule_with_fixed_keys(usher: Usher) -> None:
    rules = json.loads(usher("explain", "-o", "json").stdout)["rules"]
    assert [rule["name"] for rule in rules] == list(rule_docs())
    (rule,) = json.loads(usher("explain", "first-sync", "-o", "json").stdout)["rules"]
    assert list(rule) == [
        "name",
        "requirement",
        "details",
        "why",
        "source",
        "admitted",
        "refused",
        "before",
        "after",
        "example",
        "tier",
        "enforcement",
        "applies",
        "fields",
    ]


def test_markdown_for_one_rule_contains_only_that_rule(usher: Usher) -> None:
    run = usher("explain", "first-sync", "-o", "markdown")
    assert run.stdout.startswith("# Rules\n")
    assert "\n## Guards\n" in run.stdout
    assert run.stdout.count("\n### ") == 1


def test_committed_rules_page_is_up_to_date(usher: Usher) -> None:
    stored = (DOCS / "rules.md").read_text(encoding="utf-8")
    assert usher("explain", "-o", "markdown").stdout == stored, "run 'make docs'"


def test_markdown_describes_the_effect_of_a_drain_reason(usher: Usher) -> None:
    markdown = usher("explain", "daemon-set-pod", "-o", "markdown").stdout
    assert "- **Effect:** skips the pod or stops the drain\n" in markdown
    assert "Enforcement" not in markdown


@pytest.mark.parametrize("family", FAMILIES)
def test_family_name_finds_its_rules_and_their_files(usher, family):
    found = json.loads(usher("explain", family, "-o", "json").stdout)["rules"]
    assert [rule["name"] for rule in found] == list(FAMILIES[family])
    for rule, file in FAMILIES[family].items():
        assert f'"{rule}"' in (DOCS.parent / "rules" / file).read_text(encoding="utf-8")


def test_markdown_lists_a_field_once_for_the_kinds_that_share_it(usher):
    markdown = usher("explain", "unique-keys", "-o", "markdown").stdout
    assert "  - ResponderPolicy, ClusterResponderPolicy: `spec.responders (name)`\n" in markdown
    assert "  - Eviction: `status.requesters (name)`, `status.targetResponders (name)`" in markdown
