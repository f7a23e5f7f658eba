"""An unreadable file that may mention Usher is an error or unchecked, and never counts as empty."""

import errno
import json
import os
from pathlib import Path

import pytest

from cluster.files.content import MAX_BYTES
from tests.builders import gitops_objects
from tests.cli.gitops.runs import FLAG, POLICY, validate, write
from tests.cli.unprivileged import run_unprivileged


def too_large(name, _):
    os.truncate(name, MAX_BYTES + 1)


def failing_disk(name, monkeypatch):
    def open_or_fail(path, *arguments, real=open, **options):
        if Path(path).name == Path(name).name:
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        return real(path, *arguments, **options)

    monkeypatch.setattr("builtins.open", open_or_fail)


@pytest.mark.parametrize("damage", [too_large, failing_disk])
@pytest.mark.parametrize("name", ["app/a.json", "app/a.yaml"])
def test_unreadable_manifest_is_an_error(usher, monkeypatch, damage, name):
    write({name: POLICY, "app/kustomization.yaml": "resources: []", "db.yaml": POLICY})
    damage(name, monkeypatch)
    for arguments in (["--allow-unchecked", "*", "."], ["--old", "app", "db.yaml"]):
        assert validate(usher, *arguments)[:2] == (2, [f"{name}:1 error readable-file"])


def test_other_unreadable_file_is_unchecked(usher, monkeypatch):
    write({"a.jsonnet": "{}", "db.yaml": POLICY})
    failing_disk("a.jsonnet", monkeypatch)
    assert validate(usher, FLAG, ".")[:2] == (1, ["a.jsonnet:1 note checked-mentions"])


@pytest.mark.parametrize("damage", [too_large, failing_disk])
@pytest.mark.parametrize("path", ["prod", "prod/kustomization.yaml"])
def test_unreadable_resource_of_a_selected_overlay_is_unchecked(usher, monkeypatch, damage, path):
    write({"db.yaml": POLICY, "prod/kustomization.yaml": "resources: [../db.yaml]"})
    damage("db.yaml", monkeypatch)
    assert validate(usher, FLAG, path)[:2] == (
        1,
        ["prod/kustomization.yaml:1 note checked-mentions"],
    )


def test_unreadable_overlay_of_a_selected_file_is_named(usher, monkeypatch):
    write({"db.yaml": POLICY, "prod/kustomization.yaml": "resources: [../db.yaml]"})
    failing_disk("kustomization.yaml", monkeypatch)
    assert "could not be read: prod/kustomization.yaml" in usher("validate", "db.yaml").stderr


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32", "utf-32-be", "latin-1"])
@pytest.mark.parametrize("name", ["a.yaml", "a.json", "a.jsonnet"])
def test_mention_in_another_encoding_is_not_missed(usher, encoding, name):
    Path(name).write_bytes(f"{POLICY}unknown: é".encode(encoding))
    is_unreadable = encoding == "latin-1" and name != "a.jsonnet"
    assert validate(usher, FLAG, ".")[0] == (2 if is_unreadable else 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "code", "names"),
    [
        (".", 2, ["a.json", "closed", "listable/a.cue", "listable/inner"]),
        ("flux", 1, ["closed", "listable/inner"]),
    ],
)
def test_missing_permission_is_reported(usher, path, code, names):
    write(
        dict.fromkeys(["a.json", "closed/inner/a.yaml", "listable/a.cue", "listable/inner/a"], "{}")
    )
    for number, folder in enumerate(["closed/inner", "listable"]):
        write({f"flux/{number}.yaml": json.dumps(gitops_objects.flux("app", folder))})
    modes = {"a.json": 0, "closed": 0, "listable": 0o444}
    for name, mode in modes.items():
        Path(name).chmod(mode)
    run = run_unprivileged("validate", FLAG, path)
    for name in modes:
        Path(name).chmod(0o755)
    assert run.returncode == code, run.stdout + run.stderr
    denied = "".join(line for line in run.stdout.splitlines() if "Permission denied" in line)
    assert [name for name in names if name not in denied] == []
