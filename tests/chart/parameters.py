"""Which option of the command line each value of the chart becomes."""

from typing import Final

import click

from cli.commands.audit import command as audit
from cli.commands.certs.agent import command as agent
from cli.commands.controller import command as controller
from cli.commands.leader import command as leader
from cli.commands.probe import command as probe
from cli.commands.serve import command as serve
from cli.commands.supervise import command as supervise

COMMANDS: Final[dict[tuple[str, ...], click.Command]] = {
    ("serve",): serve,
    ("controller",): controller,
    ("certs", "agent"): agent,
    ("probe",): probe,
    ("leader",): leader,
    ("audit",): audit,
}
"""The commands, by their leading arguments."""

PARAMETERS: Final[list[tuple[str, click.Command, str]]] = [
    ("mode", serve, "mode"),
    ("webhook.port", serve, "port"),
    ("webhook.healthPort", serve, "health_port"),
    ("webhook.concurrency", serve, "concurrency"),
    ("webhook.drainSeconds", serve, "drain_seconds"),
    ("webhook.tlsMinVersion", serve, "tls_min_version"),
    ("webhook.responseBudget", serve, "response_budget"),
    ("controller.evictor", controller, "evictor"),
    ("controller.events", controller, "events"),
    ("controller.standDown", controller, "stand_down"),
    ("controller.concurrency", controller, "concurrency"),
    ("controller.damping", controller, "damping"),
    ("controller.evictionDeadline", controller, "eviction_deadline"),
    ("controller.gatePatience", controller, "gate_patience"),
    ("controller.waitLimit", controller, "wait_limit"),
    ("controller.waitProbes", controller, "wait_probes"),
    ("controller.reclaimTaints", controller, "reclaim_taint"),
    ("controller.annotateHeldNodes", controller, "annotate_held_nodes"),
    ("controller.nodeHealth.enabled", controller, "node_health"),
    ("controller.nodeHealth.requester", controller, "node_health_requester"),
    ("controller.nodeHealth.lead", controller, "node_health_lead"),
    ("controller.nodeHealth.deadline", controller, "node_health_deadline"),
    ("controller.nodeHealth.evictionRate", controller, "node_eviction_rate"),
    ("controller.nodeHealth.secondaryEvictionRate", controller, "secondary_node_eviction_rate"),
    ("controller.nodeHealth.unhealthyZoneThreshold", controller, "unhealthy_zone_threshold"),
    (
        "controller.nodeHealth.largeClusterSizeThreshold",
        controller,
        "large_cluster_size_threshold",
    ),
    ("certificates.own.caLife", agent, "ca_life"),
    ("certificates.own.leafLife", agent, "leaf_life"),
    ("certificates.own.wait", agent, "wait"),
    ("certificates.clusterDomain", agent, "cluster_domain"),
]
"""Value, command, and the name of the option's parameter; they have the same default."""

LISTS: Final[list[tuple[str, click.Command, str]]] = [
    ("webhook.controllers", serve, "controllers"),
    ("webhook.breakGlass", serve, "break_glass"),
    ("certificates.extraNames", agent, "names"),
]
"""The same for repeatable options. The chart may add more items."""


def parsed(arguments: list[str]) -> tuple[click.Command, dict[str, object]]:
    """Parse ``arguments`` into their command and its parameters, or raise if they are invalid.

    For ``usher supervise``, return the supervised command.
    """
    if arguments[0] == supervise.name:
        context = supervise.make_context(supervise.name, arguments[1:])
        arguments = list(context.params["command_line"])
    words = next(words for words in COMMANDS if tuple(arguments[: len(words)]) == words)
    command = COMMANDS[words]
    context = command.make_context(" ".join(words), arguments[len(words) :])
    return command, dict(context.params)
