"""What ``usher export`` and ``usher restore`` carry over, and how they handle errors.

tests/cli/backup/test_e2e_migration.py runs them on a real cluster.
"""

import json
import re
from pathlib import Path
from typing import Any, Final

import click
import pytest

from cli.command_line.group import usher as group
from controller.eviction.planning.restoration import decode_backup_object, plan_restoration
from rules.model.decode import DecodeError
from tests.builders.exported_objects import API_VERSION, TIMESTAMP, eviction, request
from tests.cli.conftest import Usher, usher
from tests.fakes.restore_api_server import api

__all__ = ["usher"]


def condition(type_: str, reason: str, status: str = "True") -> dict[str, str]:
    return {"type": type_, "status": status, "reason": reason, "lastTransitionTime": TIMESTAMP}


ENDED: Final = condition("TargetEvicted", "PodDeleted")


@pytest.mark.parametrize(
    ("document", "reason"),
    [
        (request("a"), ""),
        (request("a", intent="Withdrawn"), ""),
        (request("a", condition("Failed", "CanceledDueToNoRequesters")), ""),
        (request("a", condition("Failed", "NoFurtherResponder")), ""),
        (request("a", condition("TargetEvicted", "AwaitingEviction", "False")), ""),
        (request("a", ENDED), "has ended"),
        (request("a", condition("Failed", "EvictionInvalid")), "has ended"),
        # Its spec has changed since, so it must be reconciled again.
        (request("a", ENDED, generation=3), ""),
        (request("a", deletionTimestamp=TIMESTAMP), "was being deleted"),
        (eviction(ENDED), "has ended"),
        (eviction(condition("Failed", "NoFurtherResponder")), "has ended"),
        (eviction(), "it has no active EvictionRequest"),
    ],
)
def test_only_requests_that_still_have_an_effect_are_restored(
    document: dict[str, Any], reason: str
) -> None:
    (found,) = plan_restoration([document])
    assert found.reason == reason
    assert (found.create is None) == bool(reason)


def test_user_metadata_and_spec_are_restored_and_server_fields_dropped() -> None:
    own = {
        "labels": {"team": "db"},
        "annotations": {"acme.io/why": "upgrade"},
        "ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": "n", "uid": "u"}],
        "finalizers": ["acme.io/drain"],
    }
    document = request("a", **own)
    (found,) = plan_restoration([document])
    assert found.create == {
        "apiVersion": API_VERSION,
        "kind": "EvictionRequest",
        "metadata": {"name": "a", "namespace": "db", **own},
        "spec": document["spec"],
    }


@pytest.mark.parametrize(
    ("others", "ending"),
    [
        ([request("a")], "all responders begin again; completed before: a.io/x"),
        ([request("a", intent="Withdrawn")], "it has no active EvictionRequest"),
        ([request("a", ENDED)], "it has no active EvictionRequest"),
        ([], "it has no active EvictionRequest"),
    ],
)
def test_running_eviction_is_skipped_with_a_reason_based_on_its_requests(
    others: list[dict[str, Any]], ending: str
) -> None:
    going_on = eviction(states={"a.io/x": "Completed", "a.io/y": "Active"})
    *_, found = plan_restoration([*others, going_on])
    assert found.create is None
    assert found.reason.endswith(ending)


@pytest.mark.parametrize(
    "document",
    [
        None,
        [],
        {},
        {"kind": "Pod", "apiVersion": "v1"},
        {**request("a"), "apiVersion": "lifecycle.k8s.io/v1"},
        {**request("a"), "metadata": {"name": "a"}},
        {**request("a"), "spec": {"intent": 1}},
    ],
)
def test_object_of_another_kind_or_version_fails_to_decode(document: Any) -> None:
    with pytest.raises(DecodeError):
        decode_backup_object(document)


# --- the commands -------------------------------------------------------------------------------


@pytest.fixture
def exported(usher: Usher) -> str:
    lines = [request("a"), request("b"), eviction(), request("c", ENDED)]
    Path("f").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return "f"


_K: Final = ("--kubeconfig", "k")


def test_restore_prints_a_result_for_every_input_line(usher: Usher, exported: str) -> None:
    with api(201, 422) as made:
        run = usher("restore", exported, *_K)
    assert run.exit_code == 1
    assert made == ["a"]
    lines = run.stdout.splitlines()
    assert lines[0] == "line 1: EvictionRequest db/a: created"
    assert lines[1] == "line 2: EvictionRequest db/b: refused: is invalid"
    assert lines[2].startswith("line 3: Eviction db/pod-3-web-0: left out: the controller makes")
    assert lines[3:] == ["line 4: EvictionRequest db/c: left out: has ended"]
    assert "1 created, 0 exists, 2 left out, 0 differs, 1 refused" in run.stderr


def test_restore_prints_the_documented_json_fields(usher: Usher, exported: str) -> None:
    with api(201, 201):
        run = usher("restore", exported, "-o", "json", *_K)
    assert run.exit_code == 0
    assert json.loads(run.stdout.splitlines()[3]) == {
        "line": 4,
        "kind": "EvictionRequest",
        "namespace": "db",
        "name": "c",
        "outcome": "leftOut",
        "reason": "has ended",
    }


@pytest.mark.parametrize(("status", "text"), [(500, "said 500"), (403, "the permission to create")])
def test_restore_stops_at_the_first_server_or_permission_error(
    usher: Usher, exported: str, status: int, text: str
) -> None:
    with api(201, status) as made:
        run = usher("restore", exported, *_K)
    assert run.exit_code == 3
    assert made == ["a"]
    assert f"line 2, EvictionRequest db/b: {text}" in run.stderr
    assert "safe to run the command again" in run.stderr


def test_dry_run_creates_nothing(usher: Usher, exported: str) -> None:
    with api(201, 201) as made:
        run = usher("restore", exported, "--dry-run", *_K)
    assert (run.exit_code, made) == (0, [])
    assert "2 created" in run.stderr
    assert "(dry run)" in run.stderr


def test_nothing_is_restored_from_a_damaged_file(usher: Usher, exported: str) -> None:
    with Path(exported).open("a") as file:
        file.write('{"kind": "Evic')
    with api() as made:
        run = usher("restore", exported, *_K)
    assert (run.exit_code, made) == (2, [])
    assert "nothing was restored" in run.stderr
    assert "\nf:5: must be valid JSON" in run.stderr


@pytest.mark.parametrize("command", ["export", "restore"])
def test_unserved_api_exits_3_with_a_message(usher: Usher, exported: str, command: str) -> None:
    file = exported if command == "restore" else "new"
    with api(listing=404):
        run = usher(command, file, *_K)
    assert run.exit_code == 3
    assert "does not serve lifecycle.k8s.io/v1alpha1" in run.stderr
    assert "may serve another version" in run.stderr
    assert not Path("new").exists()


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (("restore", "none"), "none: No such file"),
        (("restore", "f"), "Name a file with --kubeconfig"),
        (("export", "f"), "f: exists already. Choose another name"),
        (("export", "none/f"), "No such file or directory. Choose another path"),
        (("export", "new"), "Name a file with --kubeconfig"),
    ],
)
def test_bad_export_and_restore_arguments_exit_2_and_say_what_to_do(
    usher: Usher, exported: str, arguments: tuple[str, ...], text: str
) -> None:
    run = usher(*arguments)
    assert run.exit_code == 2
    assert text in run.stderr


def test_an_export_may_go_to_standard_output(usher: Usher) -> None:
    usher("--version")  # changes into an empty directory
    with api():
        run = usher("export", "-", *_K)
    assert (run.exit_code, run.stdout) == (0, "")
    assert "0 EvictionRequests, 0 Evictions exported" in run.stderr


def test_every_flag_that_the_page_names_exists() -> None:
    docs = Path(__file__).parents[3] / "docs"
    page = "".join((docs / name).read_text("utf-8") for name in ("backup.md", "native-api.md"))
    context = click.Context(group)
    known = {"--raw", "--feature-gates", "--runtime-config", "--controllers"}  # of others
    known |= {"--all", "--all-namespaces"}  # of kubectl
    known |= {"--reuse-values", "--set", "--set-file"}  # of Helm
    known |= {  # of Velero
        "--from-backup",
        "--include-namespaces",
        "--include-resources",
        "--include-cluster-resources",
        "--wait",
        "--exclude-resources",
        "--existing-resource-policy",
    }
    for name in ("export", "restore", "drain"):
        command = group.get_command(context, name)
        assert command is not None
        known |= {flag for option in command.params for flag in option.opts}
    assert set(re.findall(r"(?<![\w-])--[a-z][a-z-]+", page)) <= known


@pytest.mark.parametrize("name", ["export", "restore"])
def test_help_mentions_every_option_and_has_an_example(usher: Usher, name: str) -> None:
    run = usher(name, "--help")
    assert f" usher {name} evictions.jsonl" in run.stdout
    command = group.get_command(click.Context(group), name)
    assert command is not None
    for option in command.params:
        assert not isinstance(option, click.Option) or option.help
