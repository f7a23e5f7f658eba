"""``usher status``: show the evictions in progress."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Annotated, Final, Literal

import click

from cli.command_line.model import Option, typed_command
from cli.command_line.options import PATH
from cli.command_line.values import Now
from cli.connection.clients import AllNamespacesOptions, connect, run
from cli.connection.leases import LeaseOptions
from cli.connection.namespaces import confirm_namespace, reject_missing_namespace
from cli.manifests.snapshots import COMMAND
from cli.manifests.sources import Source
from cli.status.from_dump import overview_of_dump
from cli.status.nodes import NodeStatusCache
from cli.status.selecting import NODE, StatusQuery, resolve_pod_filter
from cli.status.showing import follow, show
from cli.terminal.exits import CLEAN, INTERNAL, InputError
from cluster import clock
from cluster.client import Cluster
from cluster.connection.kubeconfig import Kubeconfig
from cluster.failures import Forbidden, NotFound
from cluster.resources import NODES
from drain.objects.key import Key

_EPILOG: Final = """\b
Examples:
  usher status
  usher status node-1 --watch
  usher status db-0 -n db -o json
  usher status -f dump.yaml --now 2026-07-01T12:00:00Z

AGE is the time since the current step began. A responder that sends no heartbeat for 20 minutes
loses its turn. A policy holds a pod until its limit at most.

A line that starts with 'Unknown:' means that held pods may be missing from the output, and gives
the cause. The command sees that another admission rule rejects EvictionHolds only in the Events
that exist when it starts, and only if you may list Events.

Exit codes: 0 shown, 2 usage error, 3 the API server is unavailable or Evictions cannot be listed.
"""


class StatusOptions(LeaseOptions, AllNamespacesOptions):
    names: tuple[str, ...] = ()
    watch: Annotated[bool, Option("Show changes until Ctrl-C.", "-w")] = False
    output: Annotated[Literal["text", "json"], Option("Output format.", "-o")] = "text"
    filename: Annotated[
        str | None,
        Option(f"Read a dump instead of a cluster: {COMMAND}.", "-f", metavar="FILE|-", type=PATH),
    ] = None
    now: Now = None

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if self.watch and self.filename is not None:
            yield "--watch needs a cluster: a dump does not change"


@typed_command("status", StatusOptions, epilog=_EPILOG)
@click.argument("names", metavar="[NODE|POD]...", nargs=-1)
def command(options: StatusOptions) -> int:
    """Show what each eviction is waiting for.

    Also shows the requesters and the controller's state. Without names, it lists the namespace's
    pods. A node selects its pods in all namespaces, unless --namespace is given; if it is cordoned,
    every pod that remains on it is listed. Write node/NAME or pod/NAME if a name is ambiguous.
    """
    options.configure_logs(quiet=True)
    as_json = options.output == "json"
    if options.filename is not None:
        now = options.now or clock.now()  # offline, so no API server time
        source = Source(options.filename)
        namespace = "" if options.all_namespaces else options.namespace or ""
        show(overview_of_dump(source, options.names, namespace, now), as_json=as_json)
        return CLEAN
    kubeconfig = options.load_kubeconfig()
    is_explicit = bool(options.namespace or options.all_namespaces)
    query = StatusQuery(
        options.names, options.resolve_namespace(kubeconfig), is_explicit, options.leases()
    )
    work = _show_cluster_status(kubeconfig, query, watch=options.watch, as_json=as_json)
    return run(work, page="docs/draining.md")


async def _show_cluster_status(
    kubeconfig: Kubeconfig | None, query: StatusQuery, *, watch: bool, as_json: bool
) -> int:
    async with connect(kubeconfig, "usher-status") as cluster:
        pod_filter = await resolve_pod_filter(cluster, query)
        cache = NodeStatusCache(cluster, pod_filter, query.leases)
        await cache.list_once()
        for pod in pod_filter.pods:
            if not cache.pod_may_exist(pod):
                await reject_missing_namespace(cluster, pod.namespace)
                raise InputError(await _describe_missing(cluster, pod))
        if not cache.pods():
            await confirm_namespace(cluster, pod_filter.namespace)
        if watch:
            await follow(cache, pod_filter, as_json=as_json)
        else:
            show(cache.overview(pod_filter), as_json=as_json)
        return CLEAN if cache.has_listed_evictions else INTERNAL


async def _describe_missing(cluster: Cluster, pod: Key) -> str:
    """Say that a name selects nothing, or that it may be a node that the user cannot get."""
    try:
        with suppress(NotFound):
            await cluster.get(NODES, Key("", pod.name))
    except Forbidden as denied:
        return (
            f"there is no pod {'/'.join(pod)}. For a node, write {NODE}{pod.name}, because "
            f"{denied.explanation}"
        )
    return f"there is no node '{pod.name}', and no pod {'/'.join(pod)}"
