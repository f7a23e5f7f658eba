"""Every command that takes ``--enforce`` honors a namespace's modes."""

import json
from pathlib import Path

import pytest

from cli.command_line.configuration import configurable_options
from cli.command_line.group import usher as program
from tests.builders.reviews import review

STRICTER = ("--response-budget=0", "--enforce-in=team-a/response-budget=deny")
MORE_LENIENT = (
    "--response-budget=0",
    "--enforce=response-budget=deny",
    "--enforce-in=team-b/response-budget=warn",
)


def pod(namespace):
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "web", "namespace": namespace},
        "spec": {"evictionResponders": [{"name": "acme.io/drain", "priority": 1000}]},
    }


def test_every_command_with_enforce_has_enforce_in():
    def commands_with(flag):
        return {command for command, key, _ in configurable_options(program) if key == flag}

    expected = {"audit", "replay", "serve", "test", "validate"}
    assert commands_with("enforce-in") == commands_with("enforce") == expected


@pytest.mark.parametrize("flags", [STRICTER, MORE_LENIENT])
@pytest.mark.parametrize(("namespace", "is_denied"), [("team-a", True), ("team-b", False)])
def test_offline_commands_use_the_mode_of_the_objects_namespace(usher, flags, namespace, is_denied):
    Path("pod.json").write_text(json.dumps(pod(namespace)))
    Path("bare.json").write_text(json.dumps(pod("")))
    Path("cases.yaml").write_text("cases: [{name: allowed, object: pod.json}]")
    for command in (
        ("validate", "pod.json"),
        ("validate", "bare.json", "-n", namespace),
        ("audit", "pod.json"),
        ("test", "cases.yaml"),
    ):
        assert usher(*command, *flags).exit_code == int(is_denied), command
    creation = review("CREATE", pod(namespace), kind=("", "v1", "Pod"), namespace=namespace)
    replayed = usher("replay", "-", *flags, stdin=json.dumps(creation))
    assert json.loads(replayed.stdout)["response"]["allowed"] is not is_denied


@pytest.mark.parametrize(
    "value",
    [
        "{'123': {first-sync: off}, team-a: {first-sync: off, response-budget: deny}, team-b: {}}",
        "[team-a/response-budget=warn, team-a/response-budget=deny]",
    ],
)
def test_configuration_file_takes_a_map_of_namespaces_or_a_list(usher, value):
    Path("config.yaml").write_text(f"response-budget: 0\nenforce-in: {value}")
    for namespace, exit_code in (("team-a", 1), ("team-b", 0)):
        run = usher("validate", "--config=config.yaml", "-", stdin=json.dumps(pod(namespace)))
        assert run.exit_code == exit_code, run.stderr


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("first-sync=deny", "must be like team-a/responder-identity=warn"),
        ("/first-sync=deny", "the namespace '' must be lower case"),
        ("Team_A/first-sync=deny", "the namespace 'Team_A' must be lower case"),
        ("team-*/first-sync=deny", "the namespace 'team-*' must be lower case"),
        ("a/b/first-sync=deny", "the namespace 'a/b' must be lower case"),
        (f"{'a' * 64}/first-sync=deny", "at most 63 bytes"),
        ("team-a/first-sinc=deny", "team-a: no guard 'first-sinc'; did you mean 'first-sync'?"),
        ("team-a/first-sync=never", "mode must be one of deny, warn, audit, off"),
        ("team-a/first-sync", "mode must be one of deny, warn, audit, off"),
        ("team-a/immutable-fields=off", "'immutable-fields' is Kubernetes' own rule"),
    ],
)
def test_webhook_does_not_start_with_an_invalid_setting(usher, setting, message):
    run = usher("serve", "--offline", "--enforce-in", setting)
    assert run.exit_code == 2
    assert message in run.stderr


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("{team-a: deny}", "the value of 'team-a' must be a map"),
        ("{team-a: {first-sync: [deny]}}", "map of single values"),
        ("{first-sync: {team-a: deny}}", "namespace first-sync: no guard 'team-a'"),
    ],
)
def test_invalid_map_in_the_configuration_file_is_an_error(usher, value, message):
    Path("config.yaml").write_text(f"enforce-in: {value}")
    run = usher("validate", "--config=config.yaml", "-", stdin=json.dumps(pod("team-a")))
    assert run.exit_code == 2
    assert "config.yaml:1: enforce-in: " in run.stderr
    assert message in run.stderr
