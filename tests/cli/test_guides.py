"""Run the commands of docs/guards.md."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import click
import pytest
import yaml

from cli.command_line.group import usher as group
from cli.explain.reference import rule_docs
from rules.catalog import GUARDS, RULES
from tests.examples.shell import ROOT, blocks, page, run_shell
from tests.needs import needs_program
from tools.generate.metrics import webhook

pytestmark = pytest.mark.slow

# tests/docs/test_e2e_allowed_responders.py follows the sections between these two.
IDENTITY = page("guards.md").partition("## Limit responders and priorities")[0]
ROLLOUT = page("guards.md").partition("## Roll out the guards")[2]
PAGES: Final = {"identity": IDENTITY, "rollout": ROLLOUT}
KUBECTL: Final = """#!/bin/sh
case "$*" in
  "get roles,"*) cat examples/rbac/responder.yaml;;
  "create -o jsonpath={.status.allowed} -f -") cat > asked.yaml; echo true;;
  "logs -n usher-system "*) cat serve.log;;
  *) echo "unexpected: kubectl $*" >&2; exit 1;;
esac
"""
REFUSED: Final = {"rule": "responder-identity", "message": "Forbidden: may not"}
LOG: Final = [
    {"event": "serving"},
    {"event": "audited", "user": "jane", "namespace": "db", "causes": [REFUSED]},
    {"event": "warned", "user": "jane", "namespace": "db", "causes": [REFUSED]},
    {"event": "denied", "user": "joe", "namespace": "db", "causes": [REFUSED]},
]
_AUDITED: Final = {
    "verb": "patch",
    "user": {"username": "admin"},
    "impersonatedUser": {"username": "jane"},
    "objectRef": {"namespace": "db", "name": "pod-1-db-0"},
    "requestReceivedTimestamp": "2026-07-01T12:00:00Z",
}
AUDIT: Final = [
    {"verb": "get"},
    _AUDITED | {"annotations": {"validate.usher.dev/verdict": "allow"}},
    _AUDITED
    | {
        "annotations": {
            "validate.usher.dev/verdict": "allow",
            "validate.usher.dev/rules": "responder-identity",
            "validate.usher.dev/unanswered": "target-truth",
        }
    },
    _AUDITED
    | {
        "annotations": {
            "withdrawals.validate.usher.dev/verdict": "deny",
            "withdrawals.validate.usher.dev/rules": "requester-identity",
            "withdrawals.validate.usher.dev/unanswered": "eviction-right",
            "engine.example.com/rules": "not Usher's",
        }
    },
]


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A folder with the files that the pages show, and those that they take for granted."""
    (tmp_path / "examples").symlink_to(ROOT / "examples")
    for block in blocks(page("responders.md"), "yaml"):
        if named := re.match(r"# (\S+\.yaml)\n", block):
            (tmp_path / named[1]).write_text(block)
    stored = (tmp_path / "stored.yaml").read_text()
    changed = stored.replace("12:01:00Z", "12:02:00Z").replace("40 percent", "60 percent")
    (tmp_path / "changed.yaml").write_text(changed)
    (tmp_path / "serve.log").write_text("".join(f"{json.dumps(line)}\n" for line in LOG))
    (tmp_path / "audit.log").write_text("".join(f"{json.dumps(line)}\n" for line in AUDIT))
    (tmp_path / "fake").mkdir()
    (tmp_path / "fake" / "kubectl").write_text(KUBECTL)
    (tmp_path / "fake" / "kubectl").chmod(0o755)
    return tmp_path


def _examples() -> Iterator[tuple[str, str]]:
    """Each command of ours that the pages show, and what they say that it prints."""
    for text in PAGES.values():
        for block in blocks(text, "console"):
            for shown in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
                command, _, printed = shown.partition("\n")
                if command.startswith("usher"):
                    yield command, printed


@pytest.mark.parametrize(("command", "printed"), list(_examples()))
def test_documented_command_prints_the_documented_output(
    folder: Path, command: str, printed: str
) -> None:
    run = run_shell(f"{command} 2>&1", folder)
    assert run.stdout == printed
    assert run.returncode == (1 if ": error: " in printed else 0)


def _scripts() -> list[str]:
    return [script for text in PAGES.values() for script in blocks(text, "sh")]


@pytest.mark.parametrize(
    "script", [script for script in _scripts() if "jq" not in script], ids=lambda s: s.split()[1]
)
def test_documented_script_succeeds(folder: Path, script: str) -> None:
    run = run_shell(script, folder, folder / "fake")
    assert run.returncode == 0, run.stdout + run.stderr


def test_documented_subject_access_review_matches_the_guards_permission(folder: Path) -> None:
    (script,) = (script for script in _scripts() if "SubjectAccessReview" in script)
    run_shell(script, folder, folder / "fake")
    asked = yaml.safe_load((folder / "asked.yaml").read_text())["spec"]["resourceAttributes"]
    example = rule_docs()["responder-identity"].example.replace("\n# ", " ")
    (rule,) = re.findall(r"{apiGroups.*\]}", example)
    assert yaml.safe_load(rule) == {
        "apiGroups": [asked["group"]],
        "resources": [asked["resource"]],
        "resourceNames": [asked["name"]],
        "verbs": [asked["verb"]],
    }


@needs_program("jq")
def test_documented_jq_queries_find_the_user_behind_a_violation(folder: Path) -> None:
    logs, audit = (script for script in _scripts() if "jq" in script and "helm" not in script)
    run = run_shell(f"{logs}\necho ---\n{audit}", folder, folder / "fake")
    from_logs, _, from_audit = run.stdout.partition("---\n")
    assert [line.strip() for line in from_logs.splitlines()] == [
        "2 responder-identity\tjane\tdb\tForbidden: may not",
        "1 responder-identity\tjoe\tdb\tForbidden: may not",
    ]
    assert from_audit.splitlines() == [
        "jane\tdb\tpod-1-db-0\tpatch\tallow\tresponder-identity",
        "jane\tdb\tpod-1-db-0\tpatch\tdeny\trequester-identity",
        "2026-07-01T12:00:00Z\ttarget-truth",
        "2026-07-01T12:00:00Z\teviction-right",
    ]


# --- names --------------------------------------------------------------------------------------


def _metrics() -> dict[str, set[str]]:
    """Name of a series in Prometheus → its labels."""
    suffixes = {"histogram": ("_bucket", "_sum", "_count")}
    return {
        family.name + suffix: set(family.labels)
        for family in webhook()
        for suffix in suffixes.get(family.kind, ("",))
    }


@pytest.mark.parametrize("query", blocks(ROLLOUT, "promql"))
def test_documented_promql_uses_existing_metrics_and_labels(query: str) -> None:
    known = _metrics()
    found = re.findall(r"(usher_\w+)(?:{([^}]*)})?", query)
    assert found
    for name, matchers in found:
        labels = set(re.findall(r"(\w+)(?:!?=~?)", matchers))
        labels |= set(re.findall(r"\w+", "".join(re.findall(r"by \(([^)]*)\)", query)))) - {"le"}
        assert labels <= known[name]


@pytest.mark.parametrize("name", PAGES)
def test_every_flag_exists(name: str) -> None:
    known = {"--help"}
    for command_name in ("serve", "validate", "replay"):
        command = group.get_command(click.Context(group), command_name)
        assert command is not None
        known |= {option for parameter in command.params for option in parameter.opts}
    ours = re.sub(r"^(\$ )?(kubectl|helm) .*", "", PAGES[name], flags=re.MULTILINE)
    assert set(re.findall(r"(?<![\w-])--[a-z][a-z-]+", ours)) <= known


def test_guides_mention_every_guard_that_queries_the_cluster() -> None:
    asking = {name for name, rule in GUARDS.items() if rule.asks is not None}
    for text in PAGES.values():
        assert asking <= set(re.findall(r"[a-z-]+", text))
    tables = re.findall(r"^\| .*", IDENTITY, re.MULTILINE)
    stopped = {name for row in tables for name in re.findall(r"`([a-z]+(?:-[a-z]+)+)`", row)}
    assert stopped - {"claim"} <= set(RULES)
