"""``usher nodes``: show zone health and simulate node failures."""

from typing import Final

import click

from cli.command_line.model import typed_command
from cli.command_line.options import PATH
from cli.nodes.run import NodesOptions, show_nodes

_EPILOG: Final = """\b
Examples:
  usher nodes
  usher nodes --context production --simulate outage.yaml
  kubectl get nodes,pods,poddisruptionbudgets -A -o json | usher nodes -
  usher nodes cluster.json --simulate outage.yaml
  usher nodes cluster.json --simulate outage.yaml -o svg --node-eviction-rate 0.5 > outage.svg

\b
A timeline:
  untilSeconds: 3600
  events:
  - {afterSeconds: 0, zone: eu-1/a, fraction: 0.6, state: unreachable}
  - {afterSeconds: 900, zone: eu-1/a, state: ready}

States are ready, not-ready and unreachable; an event may also name its nodes: [node-1, node-2].

A simulated eviction never finishes, so a real outage may have fewer withdrawals. The simulation
taints a failed node as soon as its zone is not partly disrupted, while Kubernetes' own rate can
delay that.

BUDGET shows how much of the wait for a zone's next node has passed. Without the Lease, the command
assumes that all of it has, and cannot tell whether Usher is paused.

Exit codes: 0 shown, 2 bad usage or input, 3 internal or cluster failure.
"""


@typed_command("nodes", NodesOptions, epilog=_EPILOG)
@click.argument("files", metavar="[FILE|-]...", nargs=-1, type=PATH)
def command(options: NodesOptions) -> None:
    """Show zone health, and when pods would be evicted.

    Reads the cluster, or each FILE as a dump of nodes and optionally pods and PodDisruptionBudgets.
    Without pods, each node is assumed to run one that tolerates failures for 300 seconds. Rates
    come from these flags, not from a running controller.
    """
    show_nodes(options)
