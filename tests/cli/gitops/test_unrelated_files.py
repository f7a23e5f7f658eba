"""A file that does not mention Usher never fails the search of a directory."""

import json
import os
from pathlib import Path

import pytest

from cluster.files.content import MAX_BYTES
from tests.builders import gitops_objects
from tests.cli.gitops.runs import FLAG, HOOK, POLICY, RESPONDERS, validate, write
from tests.cli.gitops.wrappers import ANNOTATION

POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a, labels: {app: web}}\n"
MALFORMED = {
    "syntax": f"{POD}a: [".encode(),
    "read-by-kubectl": f'{POD}a: "it\\\'s"'.encode(),
    "wrong-type": POD.replace("web", "1").encode(),
    "placeholder": POD.replace("{app: web}", "$LABELS").encode(),
    "template": f"{{{{ if .a }}}}\n{POD}".encode(),
    "no-api-version": POD.replace("apiVersion: v1\n", "").encode(),
    "list": b"- {apiVersion: v1, kind: Service}",
    "latin-1": f"{POD}# é".encode("latin-1"),
}
SEARCHES = [["."], [*HOOK, "app/a.yaml"], ["--old", "app", "db.yaml"]]


def too_large(path):
    path.write_text(POD)
    os.truncate(path, MAX_BYTES + 1)


def broken_link(path):
    path.symlink_to("gone")


def broken_link_to_outside(path):
    path.symlink_to(Path.cwd().parent / "gone")


def link_to_itself(path):
    path.symlink_to(path.name)


@pytest.fixture(autouse=True)
def repository(usher, standalone_kustomize):
    listed = "resources: [a.yaml, ../db.yaml]\n"
    write({".git/HEAD": "", "db.yaml": POLICY, "app/kustomization.yaml": listed})


@pytest.mark.parametrize("content", MALFORMED.values(), ids=MALFORMED)
def test_malformed_file_fails_only_if_it_is_named(usher, content):
    write({"app/kustomization.yaml": "resources: [a.yaml]"})  # A policy's build must not fail.
    Path("app/a.yaml").write_bytes(content)
    assert [usher("validate", *each).exit_code for each in SEARCHES] == [0, 0, 0]
    assert usher("validate", "app/a.yaml").exit_code in (1, 2)


@pytest.mark.parametrize("name", ["syntax", "wrong-type", "latin-1"])
def test_malformed_file_fails_if_it_mentions_usher(usher, name):
    Path("app/a.yaml").write_bytes(f"{POLICY}---\n".encode() + MALFORMED[name])
    assert [usher("validate", *each).exit_code for each in SEARCHES] == [2, 2, 2]


@pytest.mark.parametrize("create", [too_large, broken_link, broken_link_to_outside, link_to_itself])
def test_unreadable_file_is_left_out(usher, create):
    write({"app/kustomization.yaml": "resources: [a.yaml]"})
    for name in ("app/a.yaml", "app/b.jsonnet"):
        create(Path(name))
    searches = [*SEARCHES, ["app/kustomization.yaml"]]
    assert [usher("validate", *each).exit_code for each in searches] == [0, 0, 0, 0]
    assert validate(usher, ".")[2]["leftOut"] == ["app/a.yaml"]


def test_large_file_with_a_mention_at_its_end_fails_and_names_the_way_out(usher):
    Path("app/a.yaml").write_text(f"#{' ' * MAX_BYTES}\n{POLICY}")
    run = usher("validate", ".")
    assert (run.exit_code, "32 MiB" in run.stdout, "--exclude" in run.stderr) == (2, True, True)


def test_syntax_error_in_a_manifest_is_listed_as_accepted(usher):
    write({"app/a.yaml": f"{POD}a: b: c", "app/kustomization.yaml": "resources: [a.yaml]"})
    code, found, report = validate(usher, FLAG, ".")
    assert (code, found) == (0, ["app/a.yaml:4 note checked-mentions"])
    assert report["summary"]["accepted"] == 1


def test_eviction_of_the_policy_group_starts_no_build(usher, monkeypatch):
    monkeypatch.setenv("PATH", "")
    write({"app/a.yaml": POD, "db.yaml": "apiVersion: policy/v1\nkind: Eviction\n"})
    assert "not built" not in usher("validate", ".").stderr
    write({"db.yaml": POLICY})
    assert "not built" in usher("validate", ".").stderr


def test_escaped_mention_is_a_mention(usher):
    escaped = "".join(f"\\u{ord(each):04x}" for each in ANNOTATION)
    write({"app/a.yaml": POD.replace("{app: web}", f'1, annotations: {{"{escaped}": "[]"}}')})
    assert validate(usher, ".")[:2] == (2, ["app/a.yaml:3 error field-types"])


def test_patch_fails_only_if_it_breaks_an_object_that_mentions_usher(usher):
    patches = "resources: [a.yaml, ../db.yaml]\npatches: [{path: patch.yaml}]"
    write({"app/kustomization.yaml": patches, "app/patch.yaml": POD.replace("web", "1")})
    write({"app/a.yaml": POD})
    assert validate(usher, FLAG, ".")[:2] == (0, [])
    write({"app/a.yaml": POD.replace("a,", f"a, annotations: {{{ANNOTATION}: {RESPONDERS}}},")})
    assert validate(usher, ".")[:2] == (2, ["app/kustomization.yaml:1 error field-types"])


def test_flux_variable_in_an_unrelated_workload_is_not_listed(usher):
    flux = gitops_objects.flux("a", "app", postBuild={"substituteFrom": [{"name": "settings"}]})
    write({"flux.yaml": json.dumps(flux), "app/a.yaml": POD + "spec:\n  priority: ${PRIORITY}"})
    assert validate(usher, FLAG, ".")[:2] == (0, [])


def test_hook_skips_deleted_files_and_judges_the_others(usher):
    assert usher("validate", *HOOK, "gone.yaml", "gone/a.yaml").exit_code == 0
    write({"app/a.yaml": POD, "db.yaml": POLICY.replace("10000", "500")})
    code, found, report = validate(usher, *HOOK, "gone.yaml", "db.yaml")
    assert (code, found) == (1, ["db.yaml:8 error unreserved-priorities"])
    assert report["leftOut"] == ["gone.yaml"]
    assert usher("validate", "gone.yaml").exit_code == 2
