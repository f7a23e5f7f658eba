"""``usher export``: back up EvictionRequests and Evictions."""

from typing import Annotated, Final

import click

from cli.backup.export import export
from cli.command_line.model import Option, typed_command
from cli.command_line.options import PATH
from cli.connection.clients import ClusterOptions

_EPILOG: Final = """\b
Examples:
  usher export evictions.jsonl --context production
  usher export - -n db | jq .metadata.name

Each line is one object, EvictionRequests first: {"apiVersion", "kind", "metadata", "spec",
"status"}. 'usher restore' reads them.

Exit codes: 0 exported, 2 bad usage, 3 the cluster is unavailable or does not serve the API, or a
permission is missing.
"""


class ExportOptions(ClusterOptions):
    file: str
    namespace: Annotated[
        str | None, Option("Export only this namespace.  [default: all]", "-n", metavar="NAMESPACE")
    ] = None


@typed_command("export", ExportOptions, epilog=_EPILOG)
@click.argument("file", metavar="FILE|-", type=PATH)
def command(options: ExportOptions) -> None:
    """Back up a cluster's EvictionRequests and Evictions.

    Use it for disaster recovery, and before switching from CRDs to the native API, which hides the
    existing objects. FILE must not exist, and appears only when it is complete.
    See docs/backup.md.
    """
    export(options.file, options.namespace, options)
