"""A malformed namespace is a usage error in every command, before any call."""

import click
import pytest

from cli.command_line.group import usher as group

ARGUMENTS = {
    "audit": [],
    "check": [],
    "conformance": ["--responder", "db.acme.io/failover", "-l", "app=db"],
    "evict": ["db-0"],
    "export": ["-"],
    "probe": [],
    "replay": ["-"],
    "status": [],
    "validate": ["-"],
}


def test_every_command_with_a_namespace_is_listed():
    context = click.Context(group)
    commands = {name: group.get_command(context, name) for name in group.list_commands(context)}
    found = {name for name, each in commands.items() if any("-n" in p.opts for p in each.params)}
    assert found == ARGUMENTS.keys()


@pytest.mark.parametrize("command", ARGUMENTS)
@pytest.mark.parametrize("namespace", ["namespace/shop", "..", "Shop", "shop,db", "a" * 64])
def test_malformed_namespace_has_one_message(usher, command, namespace):
    run = usher(command, *ARGUMENTS[command], "-n", namespace)
    assert run.exit_code == 2
    assert run.stderr == (
        f"Error: there is no namespace '{namespace}': a name has up to 63 lowercase letters, "
        "digits and inner hyphens\n"
    )


def test_malformed_namespace_of_a_context_has_the_same_message(usher, tmp_path):
    (tmp_path / "config").write_text(
        """
        current-context: a
        contexts: [{name: a, context: {cluster: a, namespace: namespace/shop}}]
        clusters: [{name: a, cluster: {server: "https://127.0.0.1:1"}}]
        """
    )
    run = usher("status", "--kubeconfig", tmp_path / "config")
    assert run.exit_code == 2
    assert run.stderr.startswith("Error: there is no namespace 'namespace/shop': ")
