"""``usher validate`` checks an object as a write, as a deletion, or as stored in a cluster."""

import json
from datetime import timedelta
from pathlib import Path
from textwrap import indent

import pytest

from rules.admission.status import validate_stored_status
from rules.evaluate import evaluate
from rules.model.request import STATUS, Operation
from tests.builders.yaml_manifests import EVICTION, POD, REQUEST, ROLE
from tests.cli.conftest import NOW, Run, Usher
from tests.vectors import BUILT_IN_ONLY, admission_vectors, as_request


def _found(run: Run) -> list[tuple[str, str, str]]:
    findings = json.loads(run.stdout)["findings"]
    return [(f["severity"], f["field"], f["rule"]) for f in findings]


# --- stored objects -----------------------------------------------------------------------------


@pytest.mark.slow
def test_every_admitted_status_passes_stored_validation() -> None:
    """Every status write that Kubernetes admits in the vectors, at once and a day later."""
    wrong = []
    for vector in admission_vectors():
        write = as_request(vector)
        if write.subresource != STATUS or not evaluate(write, BUILT_IN_ONLY).allowed:
            continue
        for later in (timedelta(), timedelta(days=1)):
            stored = write._replace(
                operation=Operation.CREATE, old_object=None, subresource="", now=write.now + later
            )
            wrong += [
                (vector["id"], found.error)
                for found in validate_stored_status(stored, BUILT_IN_ONLY)
            ]
    assert wrong == []


SECOND = "  - {name: b.acme.io/x, priority: 5000, state: Inactive}\n"
TWO = EVICTION.replace("  responders:\n", f"{SECOND}  responders:\n  - {{name: b.acme.io/x}}\n")


@pytest.mark.parametrize(
    ("old", "new", "field", "rule"),
    [
        ("Inactive", "Active", "status.targetResponders[1].state", "responder-states"),
        ("Inactive", "Bogus", "status.targetResponders[1].state", "enum-values"),
        ("5000", "5000000", "status.targetResponders[1].priority", "maximum-values"),
        ("5000", "5", "status.targetResponders[1].priority", "responder-priorities"),
        ("  - {name: b.acme.io/x}\n", "", "status.responders", "matching-responders"),
        (
            "startTime: 2026-07-01T11:55:00Z",
            "message: x",
            "status.responders[1].startTime",
            "start-times",
        ),
        (
            "startTime: 2026-07-01T11:55:00Z",
            "startTime: 2026-07-01T11:55:00Z\n    heartbeatTime: 2026-07-01T11:54:00Z",
            "status.responders[1].heartbeatTime",
            "heartbeat-times",
        ),
        (
            "startTime: 2026-07-01T11:55:00Z",
            "startTime: 2026-07-01T11:55:00Z\n    expectedCompletionTime: 2026-07-01T11:54:00Z",
            "status.responders[1].expectedCompletionTime",
            "expected-completion-times",
        ),
        (
            "status:\n",
            "status:\n  observedGeneration: 0\n",
            "status.observedGeneration",
            "minimum-values",
        ),
        ("name: db-0, uid", "name: DB, uid", "spec.target.pod.name", "long-names"),
    ],
)
def test_invalid_stored_status_is_reported(
    usher: Usher, old: str, new: str, field: str, rule: str
) -> None:
    arguments = ("validate", "-o", "json", "--now", NOW, "-")
    assert _found(usher(*arguments, "--stored", stdin=TWO)) == []
    assert old in TWO
    wrong = TWO.replace(old, new)
    run = usher(*arguments, "--stored", stdin=wrong)
    assert run.exit_code == 1
    assert ("error", field, rule) in _found(run)


def test_ignored_status_gives_a_notice(usher: Usher) -> None:
    text = f"{EVICTION}---\n{REQUEST}"
    run = usher("validate", "-", stdin=text)
    assert "would ignore the status of 1 object" in run.stderr
    assert "--stored" in run.stderr
    assert (
        "would ignore"
        in json.loads(usher("validate", "-o", "json", "-", stdin=text).stdout)["notices"][-1]
    )
    assert "would ignore" not in usher("validate", "--stored", "-", stdin=text).stderr


def test_stored_objects_need_no_user_identity(usher: Usher) -> None:
    run = usher("validate", "--stored", "-", stdin=REQUEST)
    assert "--as USER" not in run.stderr


# --- deletions ----------------------------------------------------------------------------------


def test_deletion_is_checked_against_requester_identity(usher: Usher) -> None:
    Path("rbac.yaml").write_text(ROLE, encoding="utf-8")
    arguments = ("validate", "--operation", "delete", "--rbac", "rbac.yaml", "-o", "json", "-")
    assert usher(*arguments, "--as", "jane", stdin=REQUEST).exit_code == 0
    run = usher(*arguments, "--as", "john", stdin=REQUEST)
    assert _found(run) == [("error", "spec.requester", "requester-identity")]
    assert usher(*arguments, "--as", "john", stdin=POD).exit_code == 0


# --- creations ----------------------------------------------------------------------------------

WITHOUT_UID = REQUEST.replace(", uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11", "")


def test_missing_uid_is_a_note_only_if_the_webhook_would_fill_it_in(usher: Usher) -> None:
    arguments = ("validate", "-o", "json", "-")
    run = usher(*arguments, "--fail-on-warnings", stdin=WITHOUT_UID)
    assert (run.exit_code, _found(run)) == (
        0,
        [("note", "spec.target.pod.uid", "fill-target-uid")],
    )
    assert "Usher fills it in if the pod exists" in run.stdout
    for elsewhere in (("--guards", "off"), ("--mutations", "trim-requesters"), ("--stored",)):
        run = usher(*arguments, *elsewhere, stdin=WITHOUT_UID)
        assert (run.exit_code, _found(run)) == (
            1,
            [("error", "spec.target.pod.uid", "required-fields")],
        )


# --- pull requests ------------------------------------------------------------------------------


def test_empty_old_directory_treats_all_objects_as_new(usher: Usher) -> None:
    Path("empty").mkdir()
    Path("empty/README.md").touch()
    Path("new").mkdir()
    Path("new/a.yaml").write_text(REQUEST, encoding="utf-8")
    run = usher("validate", "--old", "empty", "new")
    assert run.exit_code == 0
    assert "empty contains no manifests" in run.stderr


def test_renamed_object_is_new_in_a_directory_but_an_update_in_a_file_pair(usher: Usher) -> None:
    for name, text in (("old", REQUEST), ("new", REQUEST.replace("drain-db-0", "other"))):
        Path(name).mkdir()
        Path(name, "a.yaml").write_text(text, encoding="utf-8")
    assert usher("validate", "--old", "old", "new").exit_code == 0
    # Two explicitly named files are always compared.
    assert usher("validate", "--old", "old/a.yaml", "new/a.yaml").exit_code == 1


# --- nothing at all -----------------------------------------------------------------------------


def test_run_with_only_skipped_documents_warns_that_nothing_was_validated(usher: Usher) -> None:
    Path("d").mkdir()
    Path("d/a.yaml").write_text("apiVersion: v1\nkind: Secret\n", encoding="utf-8")
    run = usher("validate", "--fail-on-warnings", "d")
    assert (run.exit_code, "1 warning" in run.stdout) == (1, True)
    assert "nothing was validated" in run.stderr
    # A pre-commit hook passes every changed file.
    run = usher("validate", "--fail-on-warnings", "d/a.yaml")
    assert (run.exit_code, "nothing was validated" in run.stderr) == (0, True)
    empty = json.dumps({"apiVersion": "v1", "kind": "List", "items": []})
    run = usher("validate", "--fail-on-warnings", "-", stdin=empty)
    assert (run.exit_code, run.stderr) == (0, "")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (json.dumps([{"kind": "Pod", "spec": {}}]), "must be an object, not a list"),
        (f"-\n{indent(REQUEST, '  ')}", "not a list"),
        ("kind: List\nitems: [{kind: List, items: []}]\n", "does not support nested Lists"),
    ],
)
def test_document_that_is_not_an_object_exits_2(usher: Usher, text: str, message: str) -> None:
    run = usher("validate", "-", stdin=text)
    assert (run.exit_code, message in run.stdout) == (2, True)


@pytest.mark.parametrize("text", ["just a text\n", "5"])
def test_piped_scalar_is_skipped_with_a_warning(usher: Usher, text: str) -> None:
    run = usher("validate", "-", stdin=text)
    assert (run.exit_code, "not a single value" in run.stdout) == (0, True)


def test_list_of_data_that_only_mentions_a_kind_is_skipped(usher: Usher) -> None:
    run = usher("validate", "-", stdin="- {kind: Pod, title: a test case}\n")
    assert (run.exit_code, "1 skipped" in run.stdout) == (0, True)


def test_kustomize_json_patch_is_skipped(usher: Usher) -> None:
    run = usher("validate", "-", stdin="- {op: replace, path: /spec/replicas, value: 2}\n")
    assert (run.exit_code, "1 skipped" in run.stdout) == (0, True)


# --- messages -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--as", ""], "--as needs a name; is a variable empty?"),
        (["--enforce", "heartbeat-times=off"], "'heartbeat-times' is Kubernetes' own rule"),
    ],
)
def test_misleading_flag_values_exit_2(usher: Usher, arguments: list[str], message: str) -> None:
    run = usher("validate", *arguments, "-", stdin=REQUEST)
    assert (run.exit_code, message in run.stderr) == (2, True)


def test_namespace_that_differs_from_the_flag_is_an_error(usher: Usher) -> None:
    for namespace, code in (("shop", 0), ("db", 2)):
        run = usher("validate", "-n", namespace, "-", stdin=EVICTION)
        assert run.exit_code == code, run.stdout
    assert "metadata.namespace: must be 'db' to match --namespace" in run.stdout
    # From any source but the flag, the namespace is only the default for objects that have none.
    assert usher("validate", "-", stdin=EVICTION, env={"USHER_NAMESPACE": "db"}).exit_code == 0


def test_rbac_file_without_roles_gives_a_warning(usher: Usher) -> None:
    Path("other.yaml").write_text("apiVersion: v1\nkind: Secret\n", encoding="utf-8")
    run = usher("validate", "--as", "jane", "--rbac", "other.yaml", "-", stdin=REQUEST)
    assert "--rbac contains no roles or bindings" in run.stderr


def test_bidirectional_control_characters_are_escaped(usher: Usher) -> None:
    text = REQUEST.replace("intent: Eviction", r'intent: "\u202etcivE\u2066"')
    run = usher("validate", "-", stdin=text)
    assert r"\u202etcivE\u2066" in run.stdout
    assert "\u202e" not in run.stdout
