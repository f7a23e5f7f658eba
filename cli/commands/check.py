"""``usher check``: report what is protected, and whether drains will finish."""

import json
from collections.abc import Iterator
from datetime import timedelta
from typing import Annotated, Final, Literal

import click
from rich.console import Console

from cli.command_line.durations import Duration
from cli.command_line.model import Option, typed_command
from cli.connection.clients import ClusterOptions, run
from cli.connection.leases import LeaseOptions
from cli.forecast.reading.client import CheckClient
from cli.forecast.reading.targets import find_nodes
from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from cli.forecast.report.ignoring import ignore, ignore_error
from cli.forecast.report.model import Report, Scope
from cli.forecast.report.text import render
from cli.terminal.exits import CLEAN, VIOLATIONS
from cli.terminal.log_lines import echo_inert

_EPILOG: Final = """\b
Examples:
  usher check
  usher check -n shop -o wide
  usher check -l pool=old --limit 15m
  usher check --ignore spent-budget=dev/Cluster/db
  usher check node-1 node-2 -o json

UP TO counts each policy's wait.atMost, and 20 minutes for each responder. A responder that keeps
sending heartbeats can take longer. The hold of a pod that its platform does not evict
(never-evicted) is left out, although kubectl drain would wait for it. With -n, the report cannot
foresee that a pod waits for a hold in another namespace.

The last line names the namespace and nodes to which the check was limited, also by USHER_NAMESPACE
or a configuration file.

Exit codes: 0 nothing to fix (notes and ignored problems do not count), 1 problems, missing
permissions or no Usher, 2 usage error or no such namespace, 3 the API server is unavailable.
"""


class _CheckOptions(LeaseOptions, ClusterOptions):
    nodes: tuple[str, ...] = ()
    selector: Annotated[
        str | None, Option("Check the nodes with these labels.", "-l", metavar="SELECTOR")
    ] = None
    namespace: Annotated[
        str | None,
        Option("Check only this namespace.  [default: all]", "-n", metavar="NAMESPACE"),
    ] = None
    limit: Annotated[
        timedelta | None,
        Option("Fail if a node's waits and grace periods can take longer.", type=Duration()),
    ] = None
    ignore: Annotated[
        tuple[str, ...],
        Option(
            "Accept a known problem, for all subjects or for one. Can be repeated.",
            metavar="NAME[=SUBJECT]",
        ),
    ] = ()
    output: Annotated[
        Literal["text", "wide", "json"],
        Option("Output format. wide lists every workload, node and note.", "-o"),
    ] = "text"

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if self.nodes and self.selector:
            yield "give node names or --selector, not both"
        yield from filter(None, map(ignore_error, self.ignore))


@typed_command("check", _CheckOptions, epilog=_EPILOG)
@click.argument("nodes", metavar="[NODE]...", nargs=-1)
def command(options: _CheckOptions) -> int:
    """Show what is protected, and whether drains will finish.

    Checks Usher's installation, each workload and each node, and gives a remedy for every problem.
    Without arguments, it checks the whole cluster. It changes nothing, and works without Usher.
    """
    options.configure_logs(quiet=True)
    report, scope = run(_check_cluster(options), page="docs/check.md")
    if options.output == "json":
        echo_inert(json.dumps(report_json(report), indent=2))
    else:
        console = Console(soft_wrap=True)
        console.print(render(report, console.width, is_wide=options.output == "wide", scope=scope))
    return VIOLATIONS if report.problems else CLEAN


async def _check_cluster(options: _CheckOptions) -> tuple[Report, Scope]:
    async with CheckClient(options.load_kubeconfig(), "usher-check", retries=10) as cluster:
        targets = await find_nodes(cluster, options.nodes, options.selector or "")
        state = await cluster.read_state(options.namespace or "", options.leases())
    report = ignore(build_report(state, targets.nodes, options.limit), options.ignore)
    return report, Scope(state.namespace, targets.nodes, options.selector or "")
