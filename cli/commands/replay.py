"""``usher replay``: evaluate recorded admission requests."""

from typing import Final

import click

from cli.command_line.model import typed_command
from cli.command_line.options import PATH
from cli.replay.run import ReplayOptions, replay

_EPILOG: Final = """\b
Examples:
  usher replay --diff recording.jsonl
  usher replay requests.jsonl > answers.jsonl
  usher replay requests.jsonl --diff answers.jsonl
  usher replay --rbac rbac/ recording.jsonl
  usher replay --guards off --now 2026-07-01T12:00:00Z - < recording.jsonl

An invalid line produces {"file": FILE, "line": NUMBER, "error": TEXT}, and the replay continues.

Exit codes: 0 answered (denials included), 1 a denial with --fail-on-deny or a difference with
--diff, 2 bad usage or a bad line, 3 internal failure.
"""


@typed_command("replay", ReplayOptions, epilog=_EPILOG)
@click.argument("files", nargs=-1, metavar="[FILE|-]...", type=PATH)
def command(options: ReplayOptions) -> int:
    """Replay recorded admission requests offline.

    Each line of FILE is an AdmissionReview, or {"now": TIME, "review": AdmissionReview}; --now
    applies to lines without a time. Prints one AdmissionReview per line. Guards that need cluster
    state use what 'usher serve --record' saved, or --rbac. Otherwise they are skipped and listed.
    A recording has those lookups under the key "facts".
    """
    return replay(options)
