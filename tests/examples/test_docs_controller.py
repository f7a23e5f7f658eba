"""The examples of the controller's permissions and of ``usher plan`` work."""

import json
from collections.abc import Iterable
from pathlib import Path

from tests.controller.rights import PERMISSIONS, UPSTREAM_PROBE
from tests.e2e.api import Object
from tests.examples.manifests import rights
from tests.examples.shell import ROOT, page, run_shell
from tests.needs import needs_program


def test_documented_rbac_rules_match_the_controllers_permissions() -> None:
    assert _rules(rights()) == sorted([*PERMISSIONS, *UPSTREAM_PROBE], key=str)


def _rules(documents: Iterable[Object]) -> list[Object]:
    rules = [rule for document in documents for rule in document.get("rules", [])]
    return sorted(rules, key=str)


@needs_program("bash")
def test_documented_plan_command_creates_an_eviction(tmp_path: Path) -> None:
    script = "usher plan examples/plan.jsonl"
    assert script in page("commands.md")
    (tmp_path / "examples").symlink_to(ROOT / "examples")
    run = run_shell(script, tmp_path)
    assert run.returncode == 0, run.stderr
    eviction, status = json.loads(run.stdout)["writes"]
    assert (eviction["resource"], eviction["name"]) == ("evictions", "pod-1-db-0")
    assert (status["resource"], status["subresource"]) == ("evictionrequests", "status")
