"""Which documents ``usher validate`` checks, as which kind, and where its findings point."""

import json
import os
from pathlib import Path
from typing import Any

import pytest

from cluster.files.content import MAX_BYTES
from rules.model.api import Pod as PodShape
from rules.model.decode import KIND_SCHEMAS
from tests.builders.yaml_manifests import EVICTION, HEARTBEAT, POD, REQUEST
from tests.cli.conftest import NOW, Run, Usher
from tests.needs import needs_non_utf8_file_names


def _write(content: str, name: str = "file.yaml") -> str:
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes(content.encode())
    return name


def _found(run: Run) -> list[tuple[str, int, str, str]]:
    """(severity, line, field, rule) of each finding of a run with ``-o json``."""
    return [
        (finding["severity"], finding["line"], finding["field"], finding["rule"])
        for finding in json.loads(run.stdout)["findings"]
    ]


def _summary(run: Run) -> dict[str, int]:
    summary: dict[str, int] = json.loads(run.stdout)["summary"]
    return summary


def test_valid_manifest_has_no_findings(usher: Usher) -> None:
    run = usher("validate", "--guards", "off", _write(REQUEST))
    assert run == Run(0, "1 file, 1 document: 0 errors, 0 warnings, 0 skipped\n", "")


def test_all_violations_are_reported_with_their_lines(usher: Usher) -> None:
    broken = REQUEST.replace("ops.acme.io", "x.k8s.io").replace("Eviction\n", "evict\n", 2)
    broken = broken.replace("kind: evict\n", "kind: Eviction\n").replace(
        ", uid: 9b0a7a5e", ", uid: X"
    )
    run = usher("validate", "-o", "json", _write(broken))
    assert run.exit_code == 1
    assert _found(run) == [
        ("error", 7, "spec.target.pod.uid", "uuid-format"),
        ("error", 8, "spec.requester", "unreserved-domains"),
        ("error", 9, "spec.intent", "enum-values"),
    ]


def test_text_output_has_file_line_and_column_like_compiler_errors(usher: Usher) -> None:
    run = usher("validate", _write(REQUEST.replace("  intent: Eviction\n", "")))
    finding, summary = run.stdout.splitlines()
    assert finding == (
        "file.yaml:5:1: error: spec.intent: Required value: must be set [required-fields] "
        "(EvictionRequest drain-db-0)"
    )
    assert summary == "1 file, 1 document: 1 error, 0 warnings, 0 skipped"


# --- what is read -------------------------------------------------------------------------------


def test_summary_counts_validated_and_skipped_documents(usher: Usher) -> None:
    other = "apiVersion: v1\nkind: ConfigMap\ndata: {1: x, a: !!binary aGk=}\n"
    documents = [REQUEST, other, EVICTION, POD, "a: 1\n"]
    content = "---\n".join(documents)
    run = usher("validate", "-o", "json", _write(content))
    assert run.exit_code == 0
    assert _summary(run) == {
        "files": 1,
        "documents": 5,
        "skipped": 2,
        "errors": 0,
        "warnings": 0,
        "notes": 0,
        "suppressed": 0,
        "unchecked": 0,
        "accepted": 0,
    }


def _workload(key: tuple[str, str, str], root: str) -> dict[str, Any]:
    group, version, kind = key
    document: dict[str, Any] = {
        "apiVersion": f"{group}/{version}".removeprefix("/"),
        "kind": kind,
        "metadata": {"name": "x"},
    }
    part = document
    for name in filter(None, root.split(".")):
        part = part.setdefault(name, {})
    part.setdefault("spec", {})["evictionResponders"] = [{"name": "a.io/x", "priority": 1}]
    return document


@pytest.mark.parametrize(
    ("key", "root"),
    [(key, shape.root) for key, shape in KIND_SCHEMAS.items() if shape.model is PodShape],
    ids=str,
)
def test_pod_template_of_every_workload_kind_is_validated(
    usher: Usher, key: tuple[str, str, str], root: str
) -> None:
    text = json.dumps(_workload(key, root), indent=1)
    run = usher("validate", "-o", "json", _write(text, "file.json"))
    line = text.splitlines().index(next(t for t in text.splitlines() if '"priority"' in t)) + 1
    field = f"{root}.spec.evictionResponders[0].priority".removeprefix(".")
    assert _found(run) == [("error", line, field, "unreserved-priorities")]


def test_each_item_of_a_list_is_validated(usher: Usher) -> None:
    items = "".join(f"-\n{_indented(text)}" for text in (POD, "kind: Service\n", REQUEST))
    broken = items.replace("10000", "10").replace("ops.acme.io/drain", "drain")
    run = usher("validate", "-o", "json", _write(f"apiVersion: v1\nkind: List\nitems:\n{broken}"))
    assert _found(run) == [
        ("error", 11, "spec.evictionResponders[0].priority", "unreserved-priorities"),
        ("error", 22, "spec.requester", "prefixed-keys"),
    ]
    findings = json.loads(run.stdout)["findings"]
    assert [(found["document"], found["item"]) for found in findings] == [(1, 0), (1, 2)]
    assert _summary(run)["documents"] == 3


def _indented(text: str) -> str:
    return "".join(f"  {line}\n" for line in text.splitlines())


def test_a_typed_list_names_the_kind_of_its_items(usher: Usher) -> None:
    text = "apiVersion: v1\nkind: PodList\nitems:\n- metadata: {name: a}\n  spec:\n"
    text += "    evictionResponders: [{name: a.io/x}]\n"
    run = usher("validate", "-o", "json", _write(text))
    assert _found(run) == [("error", 6, "spec.evictionResponders[0].priority", "required-fields")]


def test_problems_in_a_list_belong_to_their_item(usher: Usher) -> None:
    text = "kind: List\nkind: List\nitems:\n"
    text += "- {kind: ConfigMap, a: 1, a: 2}\n"
    text += "- {apiVersion: v1, kind: Pod, "
    text += "spec: {evictionResponders: [], evictionResponders: []}}\n"
    run = usher("validate", "-o", "json", _write(text))
    assert run.exit_code == 2
    assert _found(run) == [("error", 5, "spec", "json-values")]


def test_every_problem_of_a_long_list_is_found(usher: Usher) -> None:
    item = "- {apiVersion: v1, kind: Pod, a: 1, a: 2}\n"
    run = usher("validate", _write("kind: List\nitems:\n" + item * 10_000))
    assert "10000 warnings" in run.stdout


def test_empty_list_has_no_findings(usher: Usher) -> None:
    run = usher("validate", _write("apiVersion: v1\nkind: List\nitems: []\n"))
    assert run.stdout == "1 file, 0 documents: 0 errors, 0 warnings, 0 skipped\n"


def test_directories_are_read_recursively_and_in_order(usher: Usher) -> None:
    for name in ("d/z.yaml", "d/a/b.yml", "d/c.json", "d/ignored.txt", "d/.hidden/e.yaml"):
        _write("{}" if name.endswith("json") else REQUEST.replace("Eviction\n", "x\n", 3), name)
    run = usher("validate", "d", "d", "-o", "text")
    places = [line.partition(":")[0] for line in run.stdout.splitlines()[:-1]]
    assert list(dict.fromkeys(places)) == [
        "d/a/b.yml",
        "d/z.yaml",
        "d/ignored.txt",
        "d/.hidden/e.yaml",
    ]
    assert run.stdout.splitlines()[-1].startswith("5 files, 5 documents: ")
    assert run.stdout.splitlines()[-1].endswith("3 skipped, 2 unchecked, 1 left out")


def test_manifests_are_read_from_standard_input(usher: Usher) -> None:
    run = usher("validate", "-", stdin=REQUEST.replace("Eviction\n", "x\n", 9))
    assert run.exit_code == 1
    assert run.stdout.startswith("<stdin>:")
    assert (
        usher("validate", "-f", "-", stdin=json.dumps({"kind": "List", "items": []})).exit_code == 0
    )


def test_empty_standard_input_is_an_error_because_a_pipe_may_have_broken(usher: Usher) -> None:
    run = usher("validate", "-", stdin="\n")
    assert run.exit_code == 2
    assert "did the command before the pipe fail?" in run.stdout


@needs_non_utf8_file_names()
def test_control_and_invalid_bytes_in_file_names_are_escaped(usher: Usher) -> None:
    name = "a\nb\x1b[31m\udcff.yaml"
    Path(name).write_text("a: [", encoding="utf-8")
    run = usher("validate", name)
    assert run.stdout.startswith(r"a\x0ab\x1b[31m\xff.yaml:")


def test_an_unreadable_file_does_not_stop_the_others(usher: Usher, monkeypatch: Any) -> None:
    _write(REQUEST, "a.yaml")
    _write(REQUEST + "a: [", "b.yaml")
    os.truncate(_write(REQUEST, "c.yaml"), MAX_BYTES + 1)
    _write(REQUEST.replace("Eviction\n", "x\n", 9), "d.yaml")
    run = usher("validate", ".")
    assert run.exit_code == 2
    assert "c.yaml:1:1: error: could not be read: may not be larger than 32 MiB" in run.stdout
    assert any(each.startswith("b.yaml:") and "error" in each for each in run.stdout.splitlines())
    assert "d.yaml:" in run.stdout


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "name a FILE or a DIR, or '-'"),
        (["missing.yaml"], "missing.yaml: no such file or directory"),
        (["empty"], "empty: no *.yaml, *.yml, *.json in this directory or below"),
        (["--operation", "UPDATE", "."], "requires --old FILE"),
        (["--subresource", "status", "."], "requires --old FILE"),
        (["--operation", "CREATE", "--old", ".", "."], "cannot be combined with --old"),
        (["--old", "-", "-"], "can be read only once"),
        (["--old", "missing", "file.yaml"], "missing: no such file or directory"),
        (["--stored", "--operation", "DELETE", "."], "--stored cannot be combined with"),
        (["--stored", "--subresource", "status", "--old", ".", "."], "--stored cannot be combined"),
        (["--operation", "DELETE", "--old", ".", "."], "cannot be combined with --old"),
        (["-o", "json", "-o", "text", "."], "standard output can hold one report"),
        (["--now", "yesterday", "."], "RFC 3339 time such as"),
        (["--enforce", "first-sinc=off", "."], "did you mean 'first-sync'?"),
        (["--enforce", "first-sync=never", "."], "must be one of deny, warn, audit, off"),
        (["--output", "xml", "."], "'json'"),
        (["--strickt", "."], "--strict"),
    ],
)
def test_invalid_validate_arguments_exit_2_with_a_message(
    usher: Usher, arguments: list[str], message: str
) -> None:
    _write(REQUEST)
    Path("empty").mkdir()
    run = usher("validate", *arguments)
    assert run.exit_code == 2
    assert message in run.stderr
    assert run.stdout == ""


# --- what cannot be judged ----------------------------------------------------------------------


@pytest.mark.parametrize(
    ("old", "new", "line", "field", "rule"),
    [
        ("  intent: Eviction", "  intent: [", 10, "", "readable-file"),
        (
            "  intent: Eviction",
            "  intent: Eviction\n  intent: Withdrawn",
            10,
            "spec",
            "json-values",
        ),
        ("  intent: Eviction", "  intent: yes", 9, "spec.intent", "field-types"),
        ("metadata:\n", "metadata: x\nother:\n", 3, "metadata", "field-types"),
        ("  name: drain-db-0", "  labels: {a.b/c: 5}", 4, "metadata.labels.a.b/c", "field-types"),
        ("kind: EvictionRequest", "kind: EvictionRequst", 2, "kind", "known-kind"),
        ("kind: EvictionRequest\n", "", 1, "kind", "known-kind"),
        ("/v1alpha1", "/v1beta1", 1, "apiVersion", "known-kind"),
        ("apiVersion: lifecycle.k8s.io/v1alpha1\n", "", 1, "", "known-kind"),
    ],
)
def test_broken_input_exits_2_with_a_line_number(
    usher: Usher, old: str, new: str, line: int, field: str, rule: str
) -> None:
    run = usher("validate", "-o", "json", _write(REQUEST.replace(old, new, 1)))
    assert run.exit_code == 2
    assert _found(run) == [("error", line, field, rule)]


@pytest.mark.parametrize(
    ("old", "new", "field", "hint"),
    [
        ("ResponderP", "ResponderrP", "kind", "did you mean 'ResponderPolicy'"),
        ("v1alpha1", "v1", "apiVersion", "must be 'usher.dev/v1alpha1'"),
        ("apiVersion: usher.dev/v1alpha1\n", "", "", "must be set"),
    ],
)
def test_a_misspelt_policy_is_recognised(
    usher: Usher, old: str, new: str, field: str, hint: str
) -> None:
    policy = "apiVersion: usher.dev/v1alpha1\nkind: ResponderPolicy\nmetadata: {name: db}\n"
    run = usher("validate", "-o", "json", _write(policy.replace(old, new, 1)))
    assert run.exit_code == 2
    ((severity, _, found, rule),) = _found(run)
    assert (severity, found, rule) == ("error", field, "known-kind")
    assert hint in run.stdout


def test_a_misspelt_kind_is_recognised(usher: Usher) -> None:
    run = usher("validate", _write(REQUEST.replace("kind: EvictionR", "kind: EvictionRR")))
    assert "did you mean 'EvictionRequest'" in run.stdout


@pytest.mark.parametrize(
    "text",
    [
        "apiVersion: policy/v1\nkind: Eviction\nmetadata: {name: 5}\n",
        "apiVersion: v2\nname: a-chart\n",
        "apiVersion: apps/v1\nkind: Eviction\n",
        "kind: Kustomization\n",
        "on: push\nyes: {1: 2}\n",
        "a: !Ref b\n",
    ],
)
def test_unrelated_kinds_are_skipped_even_if_invalid(usher: Usher, text: str) -> None:
    run = usher("validate", _write(text))
    assert run.exit_code == 0
    assert "1 skipped" in run.stdout
    assert "nothing was validated" in run.stderr
    assert "EvictionRequest" in run.stderr


def test_the_debug_log_names_what_was_skipped(usher: Usher) -> None:
    _write(f"{REQUEST}---\napiVersion: v1\nkind: Secret\n")
    log = ("--log-level", "debug", "--log-format", "json")
    run = usher("validate", "file.yaml", "--guards", "off", *log)
    (line,) = map(json.loads, run.stderr.splitlines())
    assert (line["event"], line["document"], line["kind"]) == ("skipped", 2, "Secret")


def test_control_characters_do_not_reach_the_terminal(usher: Usher) -> None:
    text = REQUEST.replace("drain-db-0", r'"\e[31mx"').replace(
        "  intent", r'  "\e[2J": 1' "\n  intent"
    )
    run = usher("validate", _write(text))
    assert "\x1b" not in run.stdout
    assert r"\x1b[2J" in run.stdout


# --- severities ---------------------------------------------------------------------------------


def test_unknown_fields_are_errors_or_without_strict_warnings(usher: Usher) -> None:
    text = REQUEST.replace("  intent", "  requestor: x\n  intent").replace("uid:", "uuid: x, uid:")
    _write(text)
    run = usher("validate", "-o", "json", "--no-strict", "file.yaml")
    assert run.exit_code == 0
    assert _found(run) == [
        ("warning", 7, "spec.target.pod.uuid", "known-fields"),
        ("warning", 9, "spec.requestor", "known-fields"),
    ]
    assert usher("validate", "file.yaml", "--no-strict", "--fail-on-warnings").exit_code == 1
    strict = usher("validate", "-o", "json", "file.yaml")
    assert strict.exit_code == 1
    assert [severity for severity, *_ in _found(strict)] == ["error", "error"]


def test_unknown_fields_of_a_pod_are_reported_only_within_responders(usher: Usher) -> None:
    text = POD.replace("priority: 10000", "priority: 10000, prio: 1").replace(
        "{name: db-0}",
        """{name: db-0, annotations: {usher.dev/eviction-responders: '[{"nam": 1}]'}}""",
    )
    run = usher("validate", "-o", "json", _write(text))
    assert ("error", 7, "spec.evictionResponders[0].prio", "known-fields") in _found(run)
    annotation = "metadata.annotations[usher.dev/eviction-responders]"
    assert ("error", 3, f"{annotation}[0].nam", "known-fields") in _found(run)


def test_reserved_priority_error_names_the_only_allowed_responder(usher: Usher) -> None:
    """The message must not suggest that a name under ``k8s.io`` may have a reserved priority."""
    responders = '[{"name": "foo.k8s.io/bar", "priority": 500}]'
    pod = f"""\
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  annotations: {{usher.dev/eviction-responders: '{responders}'}}
"""
    run = usher("validate", "-", stdin=pod)
    assert run.exit_code == 1
    assert "only 'imperative-eviction.k8s.io/evictor' has one [unreserved-priorities]" in run.stdout


def test_finding_in_a_multiline_annotation_has_the_line_of_its_item(usher: Usher) -> None:
    text = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  template:
    metadata:
      annotations:
        usher.dev/eviction-responders: |
          [
            {"name": "db.acme.io/failover", "priority": 10000},
            {"name": "k8s.io/failover", "priority": 10000}
          ]
"""
    run = usher("validate", "-o", "json", _write(text))
    field = "spec.template.metadata.annotations[usher.dev/eviction-responders][1].name"
    assert _found(run) == [("error", 11, field, "unreserved-domains")]


@pytest.mark.parametrize("text", ["db.acme.io/failover", "{}", "5", '["x"]', '{"a": 1, "a": 2}'])
def test_unparsable_responder_annotation_is_an_error(usher: Usher, text: str) -> None:
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"annotations": {"usher.dev/eviction-responders": text}},
    }
    run = usher("validate", "-o", "json", "-", stdin=json.dumps(pod))
    field = "metadata.annotations[usher.dev/eviction-responders]"
    assert _found(run) == [("error", 1, field, "readable-annotation")]


SIX = "[{}]".format(", ".join(f"{{name: a.io/x{i}, priority: 10000}}" for i in range(6)))


def test_guards_can_be_set_and_turned_off(usher: Usher) -> None:
    text = POD.replace("\n  - {name: db.acme.io/failover, priority: 10000}", f" {SIX}")
    _write(text)

    def severities(*arguments: str) -> list[str]:
        run = usher("validate", "-o", "json", "file.yaml", *arguments)
        return [f"{run.exit_code}", *(severity for severity, *_ in _found(run))]

    assert severities() == ["0", "warning"]
    assert severities("--enforce", "response-budget=deny") == ["1", "error"]
    assert severities("--enforce", "response-budget=audit") == ["0", "note"]
    assert severities("--response-budget", "6") == ["0"]
    assert severities("--guards", "off") == ["0"]
    assert severities("--guards", "off", "--enforce", "response-budget=deny") == ["1", "error"]
    assert severities("--audit-only", "--fail-on-warnings") == ["0", "note"]


def test_notes_are_counted(usher: Usher) -> None:
    run = usher("validate", "--audit-only", _write(REQUEST.replace("ops.acme.io", "a.k8s.io")))
    assert run.exit_code == 0
    assert run.stdout.endswith("0 errors, 0 warnings, 1 note, 0 skipped\n")


ANNOTATED = """\
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  annotations:
    usher.dev/eviction-responders: '[{"name": "db.acme.io/failover", "priority": 10000}]'
"""


def test_responders_in_a_place_that_the_api_mode_ignores_are_an_error(usher: Usher) -> None:
    native, annotated = _write(POD, "native.yaml"), _write(ANNOTATED, "annotated.yaml")
    both = _write(ANNOTATED + POD[POD.index("spec:") :], "both.yaml")

    def found(mode: str, file: str) -> list[tuple[str, int, str, str]]:
        return _found(usher("validate", "-o", "json", "--mode", mode, file))

    rule = "effective-responders"
    field = "metadata.annotations[usher.dev/eviction-responders]"
    assert found("crd", native) == [("error", 6, "spec.evictionResponders", rule)]
    assert found("native", annotated) == [("error", 6, field, rule)]
    assert found("crd", annotated) == []
    assert found("native", native) == []
    for mode in ("crd", "native"):
        assert found(mode, both) == []
    for file in (native, annotated, both):
        assert found("auto", file) == []
        assert ("needs native mode" in usher("validate", file).stderr) == (file == native)
    assert "needs native mode" not in usher("validate", "--mode", "native", native).stderr


# --- old and new --------------------------------------------------------------------------------


def _change(usher: Usher, old: str, new: str, *arguments: str) -> Run:
    _write(old, "old.yaml")
    _write(new, "new.yaml")
    return usher(
        "validate", "-o", "json", "--now", NOW, "--old", "old.yaml", "new.yaml", *arguments
    )


def test_changed_requester_violates_immutable_fields(usher: Usher) -> None:
    run = _change(usher, REQUEST, REQUEST.replace("ops.acme.io", "vpa.acme.io"))
    assert _found(run) == [("error", 8, "spec.requester", "immutable-fields")]
    assert run.exit_code == 1


def test_omitted_namespace_matches_the_stored_object(usher: Usher) -> None:
    stored = REQUEST.replace("drain-db-0", "drain-db-0\n  namespace: shop")
    assert _found(_change(usher, stored, REQUEST)) == []
    assert _found(_change(usher, REQUEST, stored)) == []
    other = stored.replace("shop", "other")
    assert _found(_change(usher, stored, other)) == [
        ("error", 5, "metadata.namespace", "object-metadata")
    ]


def test_single_old_and_new_objects_are_compared_even_if_their_names_differ(usher: Usher) -> None:
    run = _change(usher, REQUEST, REQUEST.replace("drain-db-0", "other"))
    assert _found(run) == [("error", 4, "metadata.name", "object-metadata")]


def test_several_objects_are_matched_by_name(usher: Usher) -> None:
    def request(name: str, requester: str) -> str:
        return REQUEST.replace("drain-db-0", name).replace("ops.acme.io", requester)

    old = "---\n".join(request(name, "a.io") for name in ("one", "two"))
    new = "---\n".join([request("two", "b.io"), request("three", "c.io"), request("one", "a.io")])
    run = _change(usher, old, new)
    assert _found(run) == [("error", 8, "spec.requester", "immutable-fields")]
    update = _change(usher, old, new, "--operation", "UPDATE")
    assert update.exit_code == 2
    assert _found(update)[1:] == [("error", 11, "", "stored-object")]


def test_object_with_generate_name_is_always_treated_as_new(usher: Usher) -> None:
    unnamed = REQUEST.replace("name: drain-db-0", "generateName: drain-")
    assert _change(usher, unnamed, unnamed).exit_code == 0
    assert _change(usher, unnamed, f"{unnamed}---\n{unnamed}").exit_code == 0


def test_new_object_of_another_kind_is_validated_as_a_creation(usher: Usher) -> None:
    assert _change(usher, REQUEST, EVICTION).exit_code == 0


def test_the_same_object_twice_in_old_is_an_error(usher: Usher) -> None:
    run = _change(usher, f"{REQUEST}---\n{REQUEST}", REQUEST)
    assert run.exit_code == 2
    assert _found(run) == [("error", 1, "", "stored-object")]
    assert "keep one" in run.stdout


@pytest.mark.parametrize(
    ("old", "rule"),
    [
        (REQUEST.replace("intent: Eviction", "intent: 5"), "field-types"),
        (REQUEST.replace("intent: Eviction", "intent: ["), "readable-file"),
    ],
)
def test_invalid_old_object_is_reported_in_its_own_file(usher: Usher, old: str, rule: str) -> None:
    run = _change(usher, old, REQUEST)
    assert run.exit_code == 2
    (finding,) = json.loads(run.stdout)["findings"]
    assert (finding["file"], finding["rule"]) == ("old.yaml", rule)


def test_status_subresource_validates_status_and_ignores_spec(usher: Usher) -> None:
    status = ("--subresource", "status")
    assert _found(_change(usher, EVICTION, HEARTBEAT, *status)) == []
    late = HEARTBEAT.replace("T12:00:00Z", "T11:58:00Z")
    assert _found(_change(usher, EVICTION, late, *status)) == [
        ("error", 12, "status.responders[0].heartbeatTime", "heartbeat-times")
    ]
    # A status write ignores the spec, and any other write only warns about the status.
    moved = HEARTBEAT.replace("name: db-0", "name: db-1")
    assert _found(_change(usher, EVICTION, moved, *status)) == []
    assert _found(_change(usher, EVICTION, late)) == [
        ("warning", 12, "status.responders[0].heartbeatTime", "heartbeat-times")
    ]
    assert _found(_change(usher, EVICTION, moved)) == [
        ("error", 5, "spec.target", "immutable-fields")
    ]


def test_status_update_of_a_pod_is_skipped(usher: Usher) -> None:
    run = _change(usher, POD, POD.replace("10000", "1"), "--subresource", "status")
    assert _summary(run)["skipped"] == 1


def test_responders_are_immutable_in_a_pod_but_not_in_a_pod_template(usher: Usher) -> None:
    changed = POD.replace("10000", "20000")
    assert _found(_change(usher, POD, changed)) == [
        ("error", 6, "spec.evictionResponders", "fixed-pod-responders")
    ]
    template = "apiVersion: v1\nkind: PodTemplate\nmetadata: {name: x}\ntemplate:\n"
    old, new = (template + _indented(text) for text in (POD, changed))
    assert _found(_change(usher, old, new)) == []


def test_now_defaults_to_the_current_time(usher: Usher) -> None:
    run = usher("validate", "-o", "json", _write(REQUEST))
    assert json.loads(run.stdout)["now"] != NOW
    fixed = usher("validate", "-o", "json", "--now", NOW, "file.yaml")
    assert json.loads(fixed.stdout)["now"] == NOW
