"""``usher test``: tables of cases."""

import json
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
import xmlschema

from cli.cases import suite
from cli.cases.running import Result
from tests.builders.yaml_manifests import ROLE
from tests.cli.conftest import Usher
from tests.cli.output_schemas import SCHEMAS
from tests.cli.protocol_page import STORED

TABLE = """\
now: "2026-07-01T12:02:05Z"
namespace: db
rbac: [rbac/]
cases:
- name: a drainer may ask
  user: jane
  object: request.yaml
- name: others may not
  user: john
  object: request.yaml
  denied: [requester-identity, eviction-right]
- name: a report without its own right
  user: jane
  old: stored.yaml
  subresource: status
  patch: apply
  object:
    apiVersion: lifecycle.k8s.io/v1alpha1
    kind: Eviction
    metadata: {name: pod-1-db-0, namespace: db}
    status: {responders: [{name: db.acme.io/failover, message: hello}]}
  denied: [responder-identity]
- name: a merge patch that removes
  old: stored.yaml
  subresource: status
  patch: merge
  object: {status: {observedGeneration: null}}
  denied: [kept-fields]
"""
REQUEST = """\
apiVersion: lifecycle.k8s.io/v1alpha1
kind: EvictionRequest
metadata: {name: drain-db-0}
spec:
  target: {pod: {name: db-0, uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  requester: ops.acme.io/drain
  intent: Eviction
"""
EVICTOR = "- {apiGroups: [''], resources: [pods/eviction], verbs: [create]}\n---"


@pytest.fixture
def folder(usher: Usher, tmp_path: Path) -> Path:
    """A table and the files that it names, in a folder of their own."""
    tests = tmp_path / "tests"
    (tests / "rbac").mkdir(parents=True)
    role = ROLE.replace("namespace: default", "namespace: db").replace("---", EVICTOR, 1)
    (tests / "rbac" / "roles.yaml").write_text(role, encoding="utf-8")
    (tests / "request.yaml").write_text(REQUEST, encoding="utf-8")
    (tests / "stored.yaml").write_text(STORED, encoding="utf-8")
    (tests / "cases.yaml").write_text(TABLE, encoding="utf-8")
    return tests


@pytest.mark.usefixtures("folder")
def test_passing_cases_exit_0_with_a_summary(usher: Usher) -> None:
    run = usher("test", "tests/cases.yaml")
    assert run.exit_code == 0
    assert run.stdout.splitlines() == [
        "tests/cases.yaml: passed: a merge patch that removes",
        "    warning: guards skipped: controller-fields (missing user)",
        "4 cases: 4 passed, 0 failed",
    ]


@pytest.mark.parametrize(
    ("old", "new", "fault"),
    [
        (
            "denied: [responder-identity]",
            "",
            "is denied by responder-identity: status.responders[0]: Forbidden: 'jane' may not",
        ),
        ("user: john", "user: jane", "should be denied by requester-identity, and is not"),
        (
            "rbac: [rbac/]",
            "",
            "guards skipped: responder-identity (missing rbac)",
        ),
        ("denied: [kept-fields]", "denied: [kept-fields]\n  warned: [first-sync]", "warned of by"),
    ],
)
def test_failing_case_exits_1_and_appears_in_junit(
    usher: Usher, folder: Path, old: str, new: str, fault: str
) -> None:
    (folder / "cases.yaml").write_text(TABLE.replace(old, new), encoding="utf-8")
    run = usher("test", "tests/cases.yaml")
    assert run.exit_code == 1
    assert fault in run.stdout
    junit = usher("test", "-o", "junit", "tests/cases.yaml").stdout
    xmlschema.XMLSchema(str(SCHEMAS / "junit-10.xsd")).validate(junit)
    assert ET.fromstring(junit).findall(".//failure")


@pytest.mark.parametrize(("faults", "verdict"), [((), "passed"), (("a fault",), "failed")])
@pytest.mark.usefixtures("folder")
def test_warning_appears_in_each_format_and_fails_no_case(usher, monkeypatch, faults, verdict):
    monkeypatch.setattr(suite, "run_cases", lambda *_: [Result("web", faults, ("a <doubt>",))])
    run = usher("test", "tests/cases.yaml")
    first, *_, last, _ = run.stdout.splitlines()
    assert (first, last) == (f"tests/cases.yaml: {verdict}: web", "    warning: a <doubt>")
    assert run.exit_code == len(faults)
    junit = usher("test", "-o", "junit", "tests/cases.yaml").stdout
    xmlschema.XMLSchema(str(SCHEMAS / "junit-10.xsd")).validate(junit)
    assert ET.fromstring(junit).findtext(".//testcase/system-out") == "warning: a <doubt>"


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("denied:", "denyed:", "cases.yaml:11: cases[1].denyed: unknown key; did you mean 'den"),
        ("eviction-right]", "eviction-rite]", "no rule 'eviction-rite'; did you mean 'eviction-r"),
        ("name: others may not", "user: x", "'user' appears twice"),
        ("object: request.yaml", "object: other.yaml", "other.yaml: no such file or directory"),
        ("patch: apply", "patch: applied", "cases.yaml:16: cases[2].patch: "),
        ("- name: a drainer may ask\n  user", "- user", "cases[0].name: is required"),
        ("cases:", "cases: [", "must be valid YAML"),
        ("rbac: [rbac/]", "rbac: [request.yaml, missing]", "missing: no such file"),
    ],
)
def test_invalid_case_file_exits_2_with_a_message(
    usher: Usher, folder: Path, old: str, new: str, message: str
) -> None:
    (folder / "cases.yaml").write_text(TABLE.replace(old, new), encoding="utf-8")
    run = usher("test", "tests/cases.yaml")
    assert (run.exit_code, message in run.stderr) == (2, True), run.stderr


@pytest.mark.parametrize("output", ["text", "junit"])
@pytest.mark.parametrize("text", ["::error::a", " ::error::a", "##[error]a", "a\n::error::a"])
@pytest.mark.parametrize("is_valid", [True, False])
def test_names_and_messages_are_no_workflow_commands(usher, output, text, is_valid):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": []}}
    custom = {"apiVersion": "acme.io/v1", "kind": text, "spec": {"template": template}}
    case = {"name": text, "object": custom, "responders": ["acme.io/drain"]}
    table = {"cases": [case]} if is_valid else {"cases": [case], text: 1, "other": 1}
    Path(f"{text}.yaml").write_text(json.dumps(table))
    run = usher("test", "-o", output, f"{text}.yaml")
    assert run.exit_code == (1 if is_valid else 2)
    lines = (run.stdout + run.stderr).splitlines()
    assert [each for each in lines if each.lstrip().startswith("::") or "##[" in each] == []
