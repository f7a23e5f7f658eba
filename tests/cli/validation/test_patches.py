"""``usher validate --patch`` validates the object that an API server would store."""

import json
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cli.validation.objects.patching import PatchError
from cli.validation.objects.patching.json_patch import apply_json_patch, merge
from cli.validation.objects.patching.manifest import schema_of
from cli.validation.objects.patching.server_side_apply import apply
from tests.cli.conftest import Run, Usher
from tests.cli.protocol_page import PAGE, STORED

NOW = "2026-07-01T12:02:05Z"


REPORT = (
    "apiVersion: lifecycle.k8s.io/v1alpha1\nkind: Eviction\n"
    + PAGE.partition("```yaml\napiVersion: lifecycle.k8s.io/v1alpha1\nkind: Eviction\n")[
        2
    ].partition("```")[0]
)


def _validate_patch(usher: Usher, type_: str, patch: Any, *arguments: str) -> Run:
    Path("stored.yaml").write_text(STORED, encoding="utf-8")
    text = patch if isinstance(patch, str) else json.dumps(patch)
    old = ("--old", "stored.yaml", "--subresource", "status", "--now", NOW)
    return usher("validate", *old, "--patch", type_, *arguments, "-", stdin=text)


def test_documented_responder_patch_is_admitted(usher: Usher) -> None:
    assert "heartbeatTime" in REPORT
    run = _validate_patch(usher, "apply", REPORT)
    assert (run.exit_code, run.stdout) == (
        0,
        "1 file, 1 document: 0 errors, 0 warnings, 0 skipped\n",
    )


def test_findings_point_to_lines_of_the_patch(usher: Usher) -> None:
    run = _validate_patch(usher, "apply", REPORT.replace("12:02:00", "12:03:00"))
    assert run.exit_code == 1
    line = REPORT.splitlines().index('      heartbeatTime: "2026-07-01T12:02:00Z"') + 1
    assert run.stdout.startswith(f"<stdin>:{line}:7: error: status.responders[0].heartbeatTime: ")


MANAGED = """\
  managedFields:
  - manager: failover
    operation: Apply
    subresource: status
    fieldsV1:
      f:status:
        f:responders:
          k:{"name":"db.acme.io/failover"}:
            f:heartbeatTime: {}
            f:message: {}
            f:name: {}
""".replace("k:{", "'k:{").replace('"}:', "\"}':")


def test_apply_removes_fields_that_their_manager_omits(usher: Usher) -> None:
    silent = "".join(
        line for line in REPORT.splitlines(keepends=True) if "heartbeatTime" not in line
    )
    assert _validate_patch(usher, "apply", silent).exit_code == 0
    managed = STORED.replace("  namespace: db\n", f"  namespace: db\n{MANAGED}")
    Path("managed.yaml").write_text(managed, encoding="utf-8")
    old = ("--old", "managed.yaml")
    assert _validate_patch(usher, "apply", silent, *old, "--field-manager", "other").exit_code == 0
    run = _validate_patch(usher, "apply", silent, *old, "--field-manager", "failover")
    assert run.exit_code == 1
    assert "heartbeatTime: Required value: may not be removed once set" in run.stdout


def test_a_merge_patch_replaces_lists(usher: Usher) -> None:
    patch = {"status": {"responders": [{"name": "db.acme.io/failover"}], "conditions": None}}
    run = _validate_patch(usher, "merge", patch)
    assert run.exit_code == 1
    assert "[matching-responders]" in run.stdout
    assert _validate_patch(usher, "merge", {"status": {"conditions": None}}).exit_code == 0
    run = _validate_patch(usher, "merge", {"status": {"observedGeneration": None}})
    assert "[kept-fields]" in run.stdout


@pytest.mark.parametrize(
    ("steps", "code", "message"),
    [
        ([{"op": "replace", "path": "/status/responders/0/message", "value": "x"}], 0, ""),
        ([{"op": "remove", "path": "/status/responders/1"}], 1, "[matching-responders]"),
        ([{"op": "remove", "path": "/status/nothing"}], 2, "object 'nothing' [fitting-p"),
        ([{"op": "set", "path": "/status"}], 2, "must be one of add, remove"),
        ([{"op": "test", "path": "/kind", "value": "x"}], 2, "is not equal to tested value"),
        ([{"op": "add", "path": "/status/responders/7", "value": 1}], 2, "outside of list"),
        ([{"op": "add", "path": "status", "value": 1}], 2, "must start with /"),
        ([5], 2, "must be one of add, remove"),
        ({"op": "add"}, 2, "must be a list of steps"),
    ],
)
def test_json_patch_is_applied_and_validated(
    usher: Usher, steps: Any, code: int, message: str
) -> None:
    run = _validate_patch(usher, "json", steps)
    assert (run.exit_code, message in run.stdout) == (code, True), run.stdout


def test_patch_requires_a_matching_old_object(usher: Usher) -> None:
    run = usher("validate", "--patch", "merge", "-", stdin="{}")
    assert "--patch requires --old" in run.stderr
    other = REPORT.replace("pod-1-db-0", "pod-2-db-1")
    assert (
        "--old must contain the object to update" in _validate_patch(usher, "apply", other).stdout
    )


_JSON = st.recursive(
    st.booleans() | st.integers() | st.text(max_size=3),
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from("abc/~"), inner, max_size=3)
    ),
)


@given(_JSON, _JSON)
@pytest.mark.slow
def test_merge_patch_is_idempotent(stored: Any, wanted: Any) -> None:
    """RFC 7386: a patch without nulls, applied twice, changes nothing the second time."""
    once = merge(stored, wanted)
    assert merge(once, wanted) == once
    if not isinstance(wanted, dict):
        assert once == wanted


@given(_JSON, st.sampled_from(["", "/a", "/a/0", "/~1/~0", "/b/-"]), _JSON)
def test_json_patch_never_modifies_its_input(stored: Any, path: str, value: Any) -> None:
    before = json.dumps(stored)
    try:
        changed = apply_json_patch(stored, [{"op": "add", "path": path, "value": value}])
        changed = apply_json_patch(
            changed, [{"op": "test", "path": path.replace("-", "0"), "value": value}]
        )
    except PatchError:
        pass
    assert json.dumps(stored) == before


def test_apply_keeps_list_items_of_other_managers() -> None:
    stored = {"status": {"responders": [{"name": "a", "message": "x"}, {"name": "b"}]}}
    statement = {"status": {"responders": [{"name": "b", "message": "y"}, {"name": "c"}]}}
    applied = apply(stored, statement, schema_of("Eviction"), "me", "status")
    assert applied["status"]["responders"] == [
        {"name": "a", "message": "x"},
        {"name": "b", "message": "y"},
        {"name": "c"},
    ]


@pytest.mark.parametrize("fields", [{"v:oops": {}}, {"k:1": {}}, {'k:{"uid":"1"}': 5}])
def test_malformed_managed_fields_are_bad_input(usher, fields):
    metadata = {"name": "a", "ownerReferences": [{"uid": "1"}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}
    Path("new.json").write_text(json.dumps(pod))
    tree = {"f:metadata": {"f:ownerReferences": fields}}
    metadata["managedFields"] = [{"manager": "kubectl", "operation": "Apply", "fieldsV1": tree}]
    Path("old.json").write_text(json.dumps(pod))
    run = usher("validate", "--old", "old.json", "--patch", "apply", "new.json")
    assert run.exit_code == 2
    assert "managedFields are malformed" in run.stdout
