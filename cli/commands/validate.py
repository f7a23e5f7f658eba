"""``usher validate``: check manifests before they reach a cluster."""

from typing import Final

import click

from cli.command_line.model import typed_command
from cli.command_line.options import PATH
from cli.validation.settings import ValidateOptions
from cli.validation.validate import validate

_EPILOG: Final = """\b
Examples:
  usher validate manifests/
  kubectl get evictions -A -o yaml | usher validate --stored -
  usher validate --old stored.yaml --subresource status --patch apply report.yaml
  usher validate --as system:serviceaccount:db:operator --rbac rbac/ \\
      --old stored.yaml --subresource status changed.yaml
  usher validate -o text -o sarif=usher.sarif --exclude 'legacy/*' manifests/

In a directory, it leaves out hidden directories, links to directories, node_modules and charts'
templates, unless you name them. A file that does not mention Usher cannot fail the run by being too
large, a template or invalid YAML, unless you name it. The search for mentions ignores Markdown and
YAML comments. If the repository has a virtual environment with Usher, pass --exclude .venv.

With -o github, a finding in Helm's output is shown on its template only if the chart is at the top
level or in charts/.

Exit codes: 0 clean, 1 violations, unchecked mentions, or warnings with --fail-on-warnings, 2 bad
usage or input (such as an empty directory or pipe, invalid YAML, a wrong type or a misspelled
kind), 3 internal failure.
"""


@typed_command("validate", ValidateOptions, epilog=_EPILOG)
@click.argument("files", nargs=-1, metavar="[FILE|DIR|-]...", type=PATH)
def command(options: ValidateOptions) -> int:
    """Validate manifests offline, as a cluster would.

    Checks Evictions, EvictionRequests, responder policies, pods, and pod templates in any kind.
    Other objects are counted as skipped. In directories, *.yaml, *.yml and *.json are validated.
    Any other mention of Usher's API, in any file, is listed as unchecked, and fails the run.
    Kustomizations are built with kustomize or kubectl from PATH. No network is used.
    """
    return validate(options)
