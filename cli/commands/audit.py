"""``usher audit``: validate the objects in a cluster or a dump."""

from typing import Final

import click

from cli.audit.options import AuditOptions
from cli.audit.run import audit
from cli.command_line.model import typed_command
from cli.command_line.options import PATH

_EPILOG: Final = """\b
Examples:
  usher audit
  usher audit --context production -n db -o text -o sarif=audit.sarif
  usher audit --report
  kubectl get evictions,evictionrequests,pods -A -o json | usher audit -

A flag, a variable or --config replaces the cluster's whole value of a setting, except that
--enforce changes only the guards that it names.

In a cluster, the command also finds running pods that are reported as evicted (target-truth). A
stored object that cannot be decoded is a violation.

Exit codes: 0 clean, 1 violations (0 with --report), 2 bad usage or input, 3 internal or cluster
failure.
"""


@typed_command("audit", AuditOptions, epilog=_EPILOG)
@click.argument("files", nargs=-1, metavar="[FILE|DIR|-]...", type=PATH)
def command(options: AuditOptions) -> int:
    """Validate the objects stored in a cluster.

    Checks Evictions, EvictionRequests, responder policies, and the responders of pods and pod
    templates. It uses the cluster's own settings, which flags override. Only --report writes to the
    cluster. With FILE, audits that dump instead, and assumes the chart's defaults.
    """
    return audit(options)
