"""``usher plan``: print what the controller would write, given saved cluster state."""

from typing import Final

import click

from cli.command_line.model import Options, typed_command
from cli.command_line.options import PATH
from cli.command_line.values import Now
from cli.manifests.sources import Source
from cli.plan.run import print_plans
from cluster import clock

_EPILOG: Final = """\b
Examples:
  usher plan examples/plan.jsonl
  usher plan snapshots.jsonl > plans.jsonl
  kubectl get pods,evictions,evictionrequests -n db -o yaml | usher plan -

\b
A snapshot:
  {"now": "2026-07-01T12:00:00Z", "sync": "request", "key": "default/drain-db-0",
   "pods": [...], "evictions": [...], "evictionRequests": [...]}

\b
Values of "sync":
  eviction  the status of an Eviction
  request   the status of an EvictionRequest, and the Eviction that it needs
  metadata  the labels and owner references of an Eviction
  evictor   the default evictor's next step

When the evictor would call the eviction API, "evicts" names the pod. The call succeeds unless the
snapshot has "refusal": TEXT. Earlier attempts are read from the evictor's report in the Eviction.

If the snapshot has "podDisruptionBudgets": [...], "blockedBy" lists why the API server would refuse
the eviction, as {"reason", "message"}. See 'usher explain spent-budget'.

For a kubectl dump, every object is planned with each sync, and plans start with "sync" and "key".

An invalid line produces {"file": FILE, "line": NUMBER, "error": TEXT}, and planning continues.

Exit codes: 0 planned, 2 bad usage or a bad line, 3 internal failure.
"""


class PlanOptions(Options):
    file: str
    now: Now = None


@typed_command("plan", PlanOptions, epilog=_EPILOG)
@click.argument("file", metavar="FILE|-", type=PATH)
def command(options: PlanOptions) -> int:
    """Print what the controller would write.

    Each line of FILE is a snapshot: a time, the object to plan, and the cluster state. Prints one
    line for each: {"writes": [{"resource", "subresource", "name", "apply"}],
    "requeueAfterSeconds"}. Each write is a server-side apply document. The command needs no
    cluster, and ignores responder policies.
    """
    return print_plans(Source(options.file), options.now or clock.now())
