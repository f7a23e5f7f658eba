"""A status that breaks a rule is never clean, and the printed advice makes it an error."""

import json
import re
import shutil
from pathlib import Path

import pytest
import yaml

from tests.cases import change
from tests.examples.shell import ROOT

FAMILIES = ROOT / "examples/families"
INVALID_ALONE = {
    "list-lengths": "max-items",
    "priority-range": "maximum-values",
    "reserved-band": "responder-priorities",
    "single-active": "responder-states",
}
INVALID_UPDATES = INVALID_ALONE | {"responder-only-status": "active-reports"}


def manifest(name, changes=None):
    return change(yaml.safe_load((FAMILIES / f"{name}.yaml").read_bytes()), changes or {})


def validate(usher, document, *flags):
    """Return the exit code and the findings."""
    run = usher("validate", "-o", "json", *flags, "-", stdin=json.dumps(document))
    return run.exit_code, json.loads(run.stdout)["findings"]


def located(findings, severity):
    return {(each["rule"], each["field"]) for each in findings if each["severity"] == severity}


def assert_advice_makes_each_warning_an_error(usher, document, rule, *flags):
    exit_code, warnings = validate(usher, document, *flags)
    assert exit_code == 0
    assert rule in {name for name, _ in located(warnings, "warning")}
    assert validate(usher, document, "--fail-on-warnings", *flags)[0] == 1
    (advice,) = {re.search(r"(--\S+) makes it an error", each["message"])[1] for each in warnings}
    exit_code, errors = validate(usher, document, *flags, advice)
    assert (exit_code, located(errors, "error")) == (1, located(warnings, "warning"))


@pytest.mark.parametrize(
    "flags", [(), ("--operation", "CREATE"), ("--as", "system:kube-controller-manager")]
)
@pytest.mark.parametrize(("family", "rule"), INVALID_ALONE.items())
def test_invalid_status_of_a_new_object_is_a_warning(usher, family, rule, flags):
    assert_advice_makes_each_warning_an_error(usher, manifest(family), rule, *flags)


@pytest.mark.parametrize(("family", "rule"), INVALID_UPDATES.items())
def test_invalid_change_of_a_status_is_a_warning(usher, family, rule):
    old = ("--old", FAMILIES / "valid.yaml")
    assert_advice_makes_each_warning_an_error(usher, manifest(family), rule, *old)


@pytest.mark.parametrize(("family", "rule"), INVALID_ALONE.items())
def test_invalid_status_is_a_warning_if_old_has_the_same_or_lacks_the_object(usher, family, rule):
    Path("base").mkdir()
    for old in (FAMILIES / f"{family}.yaml", "base"):
        assert_advice_makes_each_warning_an_error(usher, manifest(family), rule, "--old", old)


@pytest.mark.parametrize("changes", [{}, {"status": {}}, {"status.responders[0].message": "busy"}])
@pytest.mark.parametrize("flags", [(), ("--old", FAMILIES / "valid.yaml")])
def test_valid_or_absent_status_gets_no_finding(usher, changes, flags):
    for stored in ((), ("--stored",)):
        assert validate(usher, manifest("valid", changes), *flags, *stored) == (0, [])


def test_stored_with_old_still_validates_the_spec(usher):
    flags = ("--stored", "--old", FAMILIES / "valid.yaml")
    _, findings = validate(usher, manifest("immutability"), *flags)
    assert located(findings, "error") == {("immutable-fields", "spec.target")}


@pytest.mark.parametrize(
    ("flags", "severity"),
    [
        ((), "warning"),
        (("--stored",), "error"),
        (("--subresource", "status", "--old", FAMILIES / "valid.yaml"), "warning"),
    ],
)
@pytest.mark.parametrize("family", ["single-active", "reserved-band"])
def test_missing_reports_hide_no_violation(usher, family, flags, severity):
    _, findings = validate(usher, manifest(family, {"status.responders": []}), *flags)
    assert INVALID_ALONE[family] in {rule for rule, _ in located(findings, severity)}


def run_case(usher, family, **fields):
    for name in (family, "valid"):
        shutil.copy(FAMILIES / f"{name}.yaml", ".")
    case = {"name": "status", "object": f"{family}.yaml"} | fields
    Path("cases.yaml").write_text(json.dumps({"cases": [case]}), encoding="utf-8")
    return usher("test", "cases.yaml")


@pytest.mark.parametrize(
    ("family", "rule", "fields"),
    [
        *((family, rule, {}) for family, rule in INVALID_ALONE.items()),
        ("responder-only-status", "active-reports", {"old": "valid.yaml"}),
    ],
)
def test_case_with_an_invalid_status_passes_with_a_warning(usher, family, rule, fields):
    run = run_case(usher, family, **fields)
    assert (run.exit_code, f"[{rule}]" in run.stdout) == (0, True)
    advice = yaml.safe_load(re.search(r"warning: .*; '(.*)' makes it an error", run.stdout)[1])
    assert run_case(usher, family, **fields, **advice).exit_code == 1
    assert run_case(usher, family, **fields, **advice, denied=[rule]).exit_code == 0
    assert "warning" not in run_case(usher, family, **fields, warned=[rule]).stdout


def test_case_with_a_valid_status_has_no_warning(usher):
    assert run_case(usher, "valid").stdout == "1 case: 1 passed, 0 failed\n"


def test_case_cannot_be_both_stored_and_a_status_update(usher):
    run = run_case(usher, "valid", old="valid.yaml", subresource="status", stored=True)
    assert (run.exit_code, "stored cannot be combined" in run.stderr) == (2, True)


@pytest.mark.parametrize("diff", [(), ("--diff", "answers.jsonl")])
def test_replay_shows_what_was_not_judged(usher, diff):
    review = json.loads((FAMILIES / "single-active.json").read_bytes())
    del review["request"]["subResource"]
    Path("review.json").write_text(json.dumps(review), encoding="utf-8")
    Path("answers.jsonl").write_text(usher("replay", "review.json").stdout, encoding="utf-8")
    run = usher("replay", "--fail-on-deny", *diff, "review.json")
    assert run.exit_code == 0
    assert "review.json:1: warning: the status was not judged" in run.stderr
