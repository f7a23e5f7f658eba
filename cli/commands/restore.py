"""``usher restore``: recreate exported EvictionRequests."""

from typing import Annotated, Final, Literal

import click

from cli.backup.restore import restore
from cli.command_line.model import Option, typed_command
from cli.command_line.options import PATH
from cli.connection.clients import ClusterOptions

_EPILOG: Final = """\b
Examples:
  usher restore evictions.jsonl --dry-run --context new
  usher restore evictions.jsonl --context new

\b
JSON has one line per object: {"line", "kind", "namespace", "name", "outcome", "reason"}.
  created   created, or would be with --dry-run
  exists    already exists with the same target and requester
  leftOut   skipped; see the reason
  differs   the name is taken by a request with another target or requester
  refused   denied by the cluster

Exit codes: 0 restored, 1 a request differs or was refused, 2 bad usage or an invalid line (nothing
is created), 3 a permission is missing, or the cluster is unavailable: run it again.
"""


class RestoreOptions(ClusterOptions):
    file: str
    dry_run: Annotated[bool, Option("Validate on the API server, and store nothing.")] = False
    output: Annotated[Literal["text", "json"], Option("Output format.", "-o")] = "text"


@typed_command("restore", RestoreOptions, epilog=_EPILOG)
@click.argument("file", metavar="FILE|-", type=PATH)
def command(options: RestoreOptions) -> int:
    """Recreate EvictionRequests from an export.

    Requests keep their requester, intent, target UID, labels and annotations. Finished requests are
    skipped. So are Evictions: the controller creates new ones, and responders start again. Existing
    objects are never changed, so it is safe to repeat. See docs/backup.md.
    """
    return restore(options.file, options.output, options, dry_run=options.dry_run)
