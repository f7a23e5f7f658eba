"""Every format of ``usher validate`` is what its readers expect."""

import json
import os
import pty
import subprocess
import sys
from pathlib import Path
from typing import Any, Final
from xml.etree import ElementTree as ET

import jsonschema_rs
import pytest
import xmlschema

from cli.explain.reference import rule_docs
from tests.builders.repositories import INVALID_DEPLOYMENT
from tests.cli.conftest import NOW, Usher
from tests.cli.gitops.runs import write
from tests.cli.output_schemas import SCHEMAS

ROOT: Final = Path(__file__).parents[3]

MANIFESTS: Final = {
    "clean.yaml": """\
apiVersion: lifecycle.k8s.io/v1alpha1
kind: EvictionRequest
metadata: {name: drain-db-0, namespace: shop}
spec:
  target: {pod: {name: db-0, uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  requester: ops.acme.io/drain
  intent: Eviction
""",
    "dir/50%, a:b <&>'\".yaml": """\
apiVersion: v1
kind: List
items:
- kind: Secret
- apiVersion: v1
  kind: Pod
  metadata: {name: "50%, <&>\\r\\nx"}
  spec:
    evictionResponders:
    - {name: "<a href='x'>\\uffff\\x01%\\n", priority: 1, prio: 2}
---
apiVersion: lifecycle.k8s.io/v1alpha1
kind: EvictionRequst
---
a: [
""",
}


@pytest.fixture
def manifests(usher: Usher) -> None:
    """Files with every kind of finding, under names that need escaping."""
    for name, content in MANIFESTS.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(content, encoding="utf-8")


def _run(usher: Usher, format_: str, *arguments: str) -> str:
    run = usher("validate", "-o", format_, "--now", NOW, "--no-strict", *arguments, ".")
    if format_ not in ("text", "github"):
        summary = run.stderr.splitlines()[0]
        assert summary == "2 files, 5 documents: 4 errors, 1 warning, 1 skipped"
    assert run.exit_code == 2
    return run.stdout


@pytest.mark.usefixtures("manifests")
def test_json_report_has_the_expected_keys_and_findings(usher: Usher) -> None:
    report = json.loads(_run(usher, "json"))
    assert list(report) == ["now", "summary", "notices", "leftOut", "findings"]
    assert report["now"] == NOW
    assert report["findings"][0] == {
        "file": "dir/50%, a:b <&>'\".yaml",
        "document": 1,
        "item": 1,
        "line": 10,
        "column": 8,
        "object": {
            "apiVersion": "v1",
            "kind": "Pod",
            "namespace": "",
            "name": r"50%, <&>\x0d\x0ax",
        },
        "field": "spec.evictionResponders[0].name",
        "rule": "prefixed-keys",
        "type": "FieldValueInvalid",
        "severity": "error",
        "message": report["findings"][0]["message"],
        "suppressed": None,
        "unchecked": False,
        "accepted": False,
        "template": "",
    }
    assert report["findings"][-1] | {"message": ""} == {
        "file": "dir/50%, a:b <&>'\".yaml",
        "document": 3,
        "item": None,
        "line": 16,
        "column": 1,
        "object": {"apiVersion": "", "kind": "", "namespace": "", "name": ""},
        "field": "",
        "rule": "readable-file",
        "type": "",
        "severity": "error",
        "message": "",
        "suppressed": None,
        "unchecked": False,
        "accepted": False,
        "template": "",
    }


@pytest.mark.usefixtures("manifests")
def test_junit_is_valid_and_complete(usher: Usher) -> None:
    text = _run(usher, "junit")
    schema = xmlschema.XMLSchema(str(SCHEMAS / "junit-10.xsd"))
    schema.validate(text)
    suites = ET.fromstring(text)
    assert suites.attrib == {
        "name": "usher validate",
        "tests": "5",
        "failures": "1",
        "errors": "2",
    }
    clean, other, notices = suites
    assert "guards skipped" in notices.findtext("system-out", "")
    assert clean.attrib["name"] == "clean.yaml"
    assert [case.attrib["name"] for case in other] == [
        "Secret (document 1 item 0)",
        r"Pod 50%, <&>\x0d\x0ax (document 1 item 1)",
        "EvictionRequst (document 2)",
        "(document 3)",
    ]
    assert [[child.tag for child in case] for case in other] == [
        ["skipped"],
        ["failure", "failure", "system-out"],
        ["error"],
        ["error"],
    ]
    assert other[1][0].attrib["type"] == "prefixed-keys"


@pytest.mark.usefixtures("manifests")
def test_sarif_is_valid_and_complete(usher: Usher) -> None:
    log = json.loads(_run(usher, "sarif"))
    schema = json.loads((SCHEMAS / "sarif-2.1.0.json").read_bytes())
    jsonschema_rs.validate(schema, log)
    (run,) = log["runs"]
    rules = run["tool"]["driver"]["rules"]
    for result in run["results"]:
        assert rules[result["ruleIndex"]]["id"] == result["ruleId"]
    assert {rule["id"] for rule in rules} <= set(rule_docs())
    assert all(rule["help"]["text"] and rule["help"]["markdown"] for rule in rules)
    assert all(rule["fullDescription"]["text"] for rule in rules)
    notice, _ = run["invocations"][0]["toolExecutionNotifications"]
    assert notice["message"]["text"].startswith("guards skipped: ")
    levels = [(result["ruleId"], result["level"]) for result in run["results"]]
    assert levels == [
        ("prefixed-keys", "error"),
        ("unreserved-priorities", "error"),
        ("known-fields", "warning"),
        ("known-kind", "error"),
        ("readable-file", "error"),
    ]
    place = run["results"][0]["locations"][0]
    assert place["physicalLocation"] == {
        "artifactLocation": {"uri": "dir/50%25%2C%20a%3Ab%20%3C%26%3E%27%22.yaml"},
        "region": {"startLine": 10, "startColumn": 8},
    }


def test_sarif_without_findings_is_valid(usher: Usher) -> None:
    Path("clean.yaml").write_text(MANIFESTS["clean.yaml"], encoding="utf-8")
    run = usher("validate", "-o", "sarif", "clean.yaml")
    log = json.loads(run.stdout)
    jsonschema_rs.validate(json.loads((SCHEMAS / "sarif-2.1.0.json").read_bytes()), log)
    assert log["runs"][0]["results"] == []


def test_sarif_names_absolute_paths_as_uris(usher: Usher, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text("a: [", encoding="utf-8")
    run = usher("validate", "-o", "sarif", tmp_path / "a.yaml")
    result: Any = json.loads(run.stdout)["runs"][0]["results"][0]
    uri = result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"]
    assert uri == (tmp_path / "a.yaml").as_uri()


@pytest.mark.usefixtures("manifests")
def test_github_commands_are_escaped(usher: Usher) -> None:
    *commands, notice, mode_notice, summary = _run(usher, "github").splitlines()
    assert len(commands) == 5
    assert mode_notice.endswith(r"Pod 50%25, <&>\x0d\x0ax")
    assert notice.startswith("::notice::guards skipped: ")
    assert summary == "2 files, 5 documents: 4 errors, 1 warning, 1 skipped"
    assert commands[0].startswith(
        "::error file=dir/50%25%2C a%3Ab <&>'\".yaml,line=10,col=8,"
        r"title=prefixed-keys Pod 50%25%2C <&>\x0d\x0ax::spec.evictionResponders[0].name: "
        "Invalid value: \"<a href='x'>\uffff"
    )
    assert r"\u0001%25\n" in commands[0]
    assert commands[2].startswith("::warning file=")


def test_notes_become_github_notices(usher: Usher) -> None:
    text = MANIFESTS["clean.yaml"].replace("ops.acme.io", "a.k8s.io")
    run = usher("validate", "--audit-only", "-o", "github", "-", stdin=text)
    assert run.stdout.startswith("::notice file=<stdin>,line=6,")


WARNED: Final = MANIFESTS["clean.yaml"].replace("  intent", "  intend: x\n  intent")
LENIENT: Final = ("validate", "--no-strict")
"""With it, the unknown field of WARNED is a warning."""


@pytest.mark.parametrize(
    ("format_", "failure", "warning"),
    [
        ("github", "::error file=", "::warning file="),
        (
            "sarif",
            '"level": "error",\n          "message"',
            '"level": "warning",\n          "message"',
        ),
        ("junit", "<failure type=", "<system-out>warning: "),
    ],
)
def test_a_warning_that_fails_the_run_is_shown_as_a_failure(
    usher: Usher, format_: str, failure: str, warning: str
) -> None:
    Path("file.yaml").write_text(WARNED, encoding="utf-8")
    lenient = usher(*LENIENT, "-o", format_, "file.yaml")
    assert (lenient.exit_code, failure in lenient.stdout, warning in lenient.stdout) == (0, 0, 1)
    strict = usher(*LENIENT, "-o", format_, "--fail-on-warnings", "file.yaml")
    assert (strict.exit_code, failure in strict.stdout, warning in strict.stdout) == (1, 1, 0)


def test_one_run_can_write_several_report_formats(usher: Usher) -> None:
    Path("file.yaml").write_text(WARNED, encoding="utf-8")
    run = usher(*LENIENT, "-o", "junit=usher.xml", "-o", "text", "-o", "json=a.json", "file.yaml")
    finding, summary = run.stdout.splitlines()
    assert "[known-fields]" in finding
    assert summary == "1 file, 1 document: 0 errors, 1 warning, 0 skipped"
    assert ET.parse("usher.xml").getroot().attrib["tests"] == "1"
    assert json.loads(Path("a.json").read_bytes())["summary"]["warnings"] == 1
    failed = usher("validate", "-o", "json=a.json/b.json", "file.yaml")
    assert failed.exit_code == 2
    assert "a.json/b.json: could not be written: " in failed.stderr


def test_quiet_runs_write_findings_only(usher: Usher) -> None:
    run = usher("validate", "-q", "-", stdin=MANIFESTS["clean.yaml"])
    assert (run.exit_code, run.stdout, run.stderr) == (0, "", "")
    run = usher("validate", "-q", "-", stdin=WARNED)
    assert (len(run.stdout.splitlines()), run.stderr) == (1, "")


def _results(usher: Usher, text: str, *arguments: str) -> Any:
    run = usher("validate", "-o", "sarif", *arguments, "-", stdin=text)
    return json.loads(run.stdout)["runs"][0]


def test_a_finding_that_has_only_moved_keeps_its_fingerprint(usher: Usher) -> None:
    first, moved, other = (
        _results(usher, text)["results"][0]["partialFingerprints"]
        for text in (WARNED, f"# a comment\n{WARNED}", WARNED.replace("drain-db-0", "other"))
    )
    assert first == moved != other


def test_rules_url_sets_the_sarif_help_links(usher: Usher) -> None:
    run = _results(usher, WARNED, "--rules-url", "https://docs.example.com/rules.html")
    (rule,) = run["tool"]["driver"]["rules"]
    assert rule["helpUri"] == "https://docs.example.com/rules.html#known-fields"


def test_findings_in_helm_output_point_to_the_template(usher: Usher) -> None:
    text = f"---\n# Source: web/templates/drain.yaml\n{WARNED}"
    run = usher("validate", "-", stdin=text)
    assert run.stdout.startswith("<stdin>:9:")
    assert "(EvictionRequest shop/drain-db-0, from web/templates/drain.yaml)" in run.stdout
    assert usher(*LENIENT, "-o", "github", "-", stdin=text).stdout.startswith(
        "::warning file=<stdin>,line=9,"
    )
    Path("charts/web/templates").mkdir(parents=True)
    Path("charts/web/templates/drain.yaml").touch()
    assert usher(*LENIENT, "-o", "github", "-", stdin=text).stdout.startswith(
        "::warning file=charts/web/templates/drain.yaml,line=1,"
    )


def test_an_accepted_finding_is_reported_as_suppressed(usher: Usher) -> None:
    accepted = 'metadata: {annotations: {ignore.usher.dev/known-fields: "for a tool of ours"}, '
    text = WARNED.replace("metadata: {", accepted)
    run = usher("validate", "--fail-on-warnings", "-", stdin=text)
    assert run.exit_code == 0
    assert ": suppressed (for a tool of ours): spec.intend: unknown field" in run.stdout
    assert "0 errors, 0 warnings, 0 skipped, 1 suppressed" in run.stdout
    (result,) = _results(usher, text)["results"]
    assert result["suppressions"] == [{"kind": "inSource", "justification": "for a tool of ours"}]
    junit = usher("validate", "-o", "junit", "--fail-on-warnings", "-", stdin=text).stdout
    assert "<system-out>suppressed: " in junit
    assert "<failure" not in junit


@pytest.mark.parametrize(
    ("rule", "hint"), [("prefixed-keys", ""), ("known-feilds", "did you mean 'known-fields'?")]
)
def test_ignoring_a_built_in_or_unknown_rule_is_an_error(
    usher: Usher, rule: str, hint: str
) -> None:
    accepted = f"metadata: {{annotations: {{ignore.usher.dev/{rule}: x}}, "
    text = MANIFESTS["clean.yaml"].replace("metadata: {", accepted)
    run = usher("validate", "-", stdin=text.replace("ops.acme.io/", ""))
    assert run.exit_code == 1
    assert f"'{rule}' is not a guard that can be ignored" in run.stdout
    assert hint in run.stdout


def _on_a_terminal(*arguments: str, env: dict[str, str]) -> bytes:
    """What ``usher`` writes when its output and standard error are a terminal."""
    terminal, other_end = pty.openpty()
    with subprocess.Popen(
        [sys.executable, "-m", "cli.main", *arguments],
        cwd=ROOT,
        env={"PATH": os.environ["PATH"], "TERM": "xterm", **env},
        stdin=subprocess.DEVNULL,
        stdout=other_end,
        stderr=other_end,
    ) as process:
        os.close(other_end)
        written = b""
        try:
            while part := os.read(terminal, 65536):
                written += part
        except OSError:  # how Linux reports the end of a terminal
            pass
        process.wait()
    os.close(terminal)
    return written


@pytest.mark.slow
@pytest.mark.usefixtures("manifests")
def test_colours_on_a_terminal_only_and_never_with_no_color(tmp_path: Path, usher: Usher) -> None:
    directory = str(tmp_path)
    assert "\x1b" not in _run(usher, "text")
    assert b"\x1b[31m" in _on_a_terminal("validate", directory, env={})
    assert b"Validating" in _on_a_terminal("validate", directory, env={})
    plain = _on_a_terminal("validate", directory, env={"NO_COLOR": "1"})
    assert b"[prefixed-keys]" in plain
    assert b"\x1b[31m" not in plain
    assert b"\x1b[1m" not in _on_a_terminal("explain", "max-items", env={"NO_COLOR": "1"})


def test_github_and_sarif_name_files_from_the_root_of_the_repository(usher, monkeypatch):
    write({".git/HEAD": "", "deploy/k8s/db.yaml": INVALID_DEPLOYMENT})
    monkeypatch.chdir("deploy")
    run = usher("validate", "-o", "github", "-o", "sarif=out.sarif", "-o", "text=out.txt", "k8s")
    assert "file=deploy/k8s/db.yaml," in run.stdout
    assert '"uri": "deploy/k8s/db.yaml"' in Path("out.sarif").read_text("utf-8")
    assert Path("out.txt").read_text("utf-8").startswith("k8s/db.yaml:")


def test_report_creates_its_directory(usher):
    run = usher("validate", "-o", "sarif=reports/ci/a.sarif", "-", stdin=INVALID_DEPLOYMENT)
    assert run.exit_code == 1
    assert "prefixed-keys" in Path("reports/ci/a.sarif").read_text("utf-8")
