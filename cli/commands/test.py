"""``usher test``: run a table of test cases."""

from typing import Annotated, Final, Literal

import click

from cli.cases.suite import run_suite
from cli.command_line.installation_options import InstallationOptions
from cli.command_line.model import Option, typed_command
from cli.command_line.options import PATH

_EPILOG: Final = """\b
Examples:
  usher test cases.yaml
  usher test -o junit tests/eviction/ > usher.xml

\b
  # cases.yaml
  rbac: [rbac/]
  cases:
  - name: only the operator may report for the database
    user: jane
    old: stored.yaml
    subresource: status
    object: changed.yaml
    denied: [responder-identity]
  - name: the database is protected
    policies: [policies/]
    object: statefulset.yaml
    selectedBy: [databases]
    responders: [db.acme.io/failover]

In a directory, the command skips manifests, kustomizations and the patches of its cases. Every
other YAML or JSON file must be a valid case file, so name the cases' own directory.

A case skips the guards that need a cluster, or a user or rbac that it lacks. It fails if denied
lists such a guard.

Exit codes: 0 all passed, 1 a case failed, 2 bad usage or input, 3 internal failure.
"""


class TestOptions(InstallationOptions):
    files: tuple[str, ...]
    output: Annotated[Literal["text", "junit"], Option("Output format.", "-o")] = "text"


@typed_command("test", TestOptions, epilog=_EPILOG)
@click.argument("files", nargs=-1, required=True, metavar="FILE|DIR...", type=PATH)
def command(options: TestOptions) -> int:
    """Run test cases against the admission rules.

    A case gives an object, optionally the stored object and the user, and the rules that must deny
    the write. It can also give policies, and say which of them must select a pod or workload and
    which responders it gets. Paths are relative to the case file. docs/schemas/cases.json describes
    all fields.
    """
    return run_suite(options.files, options.policy(), options.output)
