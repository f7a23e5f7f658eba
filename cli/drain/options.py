"""The options of ``usher drain`` and ``usher evict``."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import timedelta
from enum import StrEnum
from typing import Annotated, Literal

from pydantic import Field

from cli.command_line.durations import Duration
from cli.command_line.model import Option
from cli.connection.clients import ClusterOptions, NamespaceOptions
from cli.connection.leases import LeaseOptions
from cli.forecast.preflight.check import AcceptedRisks
from drain.objects.key import Key
from rules.model.lifecycle.request_metadata import DRAIN_REQUESTER


class DryRun(StrEnum):
    NONE = "none"
    CLIENT = "client"
    """Only read from the API server."""
    SERVER = "server"
    """Also send every write with ``dryRun=All``."""


@dataclass(frozen=True, slots=True)
class DrainSettings:
    """The settings of ``drain`` and ``evict``. None means no limit, or the pod's default."""

    permits: AcceptedRisks
    requester: str
    leases: tuple[Key, ...]
    """The candidates for the controller's Lease."""
    deadline: timedelta | None
    then_evict: bool
    timeout: timedelta | None
    dry_run: DryRun
    as_json: bool
    pod_selector: str = ""
    parallel_nodes: int = 1
    grace_period: int | None = None
    skip_wait: timedelta | None = None
    keeps_requests: bool = False
    evicts_without_replacement: bool = False


class SharedDrainOptions(LeaseOptions):
    delete_emptydir_data: Annotated[
        bool, Option("Also evict pods with emptyDir volumes, whose data is lost.")
    ] = False
    force: Annotated[bool, Option("Also evict pods that have no controller.")] = False
    evict_without_replacement: Annotated[
        bool, Option("Also evict pods whose replacement Usher would deny. They stay down.")
    ] = False
    ignore_daemonsets: Annotated[bool, Option("Skip DaemonSet pods.")] = False
    grace_period: Annotated[
        int,
        Field(le=2**31 - 1),
        Option(
            "Time for each pod to terminate. If negative, the pod's own value applies.",
            metavar="SECONDS",
            type=int,
        ),
    ] = -1
    skip_wait_for_delete_timeout: Annotated[
        int,
        Field(le=2**31 - 1),
        Option(
            "Stop waiting for a pod this long after its deletionTimestamp. 0 keeps waiting.",
            metavar="SECONDS",
            type=int,
        ),
    ] = 0
    dry_run: Annotated[
        DryRun,
        Option(
            "Change nothing. client: show what would happen to each pod. server: also let the "
            "API server validate every write. Exits with 1 if a pod is blocked."
        ),
    ] = DryRun.NONE
    timeout: Annotated[
        timedelta,
        Option(
            "Stop after this long, and withdraw the requests. 0 waits forever.", type=Duration()
        ),
    ] = timedelta()
    keep_requests: Annotated[
        bool,
        Option(
            "Let the requested evictions go on after the command stops, or after an uncordon. "
            "Pods whose responders still wait for their PDB are not evicted."
        ),
    ] = False
    deadline: Annotated[
        timedelta | None,
        Option(
            "Fail the evictions that still wait for a policy, responder or PDB after this long. A "
            "request that is still active keeps its deadline in a later run without this flag.",
            type=Duration("1s"),
        ),
    ] = None
    then_evict: Annotated[
        bool,
        Option("After the deadline, evict despite policies and responders. PDBs still apply."),
    ] = False
    requester: Annotated[
        str, Option("The requester name. You need the RBAC verb 'request' for it.", metavar="NAME")
    ] = DRAIN_REQUESTER
    output: Annotated[
        Literal["text", "json"],
        Option("json prints one object per change, then the remaining pods.", "-o"),
    ] = "text"

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if self.then_evict and self.deadline is None:
            yield "--then-evict needs a --deadline"

    def settings(self) -> DrainSettings:
        return DrainSettings(
            permits=AcceptedRisks(self.ignore_daemonsets, self.delete_emptydir_data, self.force),
            requester=self.requester,
            leases=self.leases(),
            deadline=self.deadline,
            then_evict=self.then_evict,
            timeout=self.timeout or None,
            dry_run=self.dry_run,
            as_json=self.output == "json",
            grace_period=self.grace_period if self.grace_period >= 0 else None,
            skip_wait=timedelta(seconds=max(self.skip_wait_for_delete_timeout, 0)) or None,
            keeps_requests=self.keep_requests,
            evicts_without_replacement=self.evict_without_replacement,
        )


class DrainOptions(SharedDrainOptions, ClusterOptions):
    nodes: tuple[str, ...] = ()
    selector: Annotated[
        str | None,
        Option("Drain the nodes that match this label selector.", "-l", metavar="LABELS"),
    ] = None
    pod_selector: Annotated[
        str | None, Option("Evict only the pods that match this label selector.", metavar="LABELS")
    ] = None
    parallel_nodes: Annotated[
        int, Field(ge=1), Option("How many nodes to drain at a time.", metavar="N")
    ] = 1
    withdraw: Annotated[
        bool,
        Option(
            "Withdraw the drain's and the gate's EvictionRequests, restart the atMost timeouts, "
            "and uncordon."
        ),
    ] = False

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if bool(self.nodes) == bool(self.selector):
            yield "specify either node names or --selector"

    def settings(self) -> DrainSettings:
        return replace(
            super().settings(),
            pod_selector=self.pod_selector or "",
            parallel_nodes=self.parallel_nodes,
        )


class EvictOptions(SharedDrainOptions, NamespaceOptions):
    pods: tuple[str, ...] = ()
    withdraw: Annotated[
        bool,
        Option(
            "Withdraw this command's and the gate's EvictionRequests, and restart the atMost "
            "timeouts."
        ),
    ] = False
