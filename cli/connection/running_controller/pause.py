"""Store and remove the pause, which is an annotation of the controller's Lease."""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from http import HTTPStatus
from typing import Final, NamedTuple

from cli.connection.leadership import Leadership, read_leader_status
from cli.connection.running_controller.choice import FoundLeases, lease_name
from cli.terminal.exits import ClusterError, InputError
from cluster.client import Cluster
from cluster.failures import (
    ClusterFailure,
    Conflict,
    Forbidden,
    NotFound,
    Rejected,
    ServerFailure,
    Unreachable,
)
from cluster.leases.controller_lease import PAUSED, PAUSED_TIME, Pause
from cluster.own_objects import RUNBOOK
from cluster.resources import LEASES
from cluster.responses.denials import is_from_other_rule
from cluster.responses.missing_permissions import retry_until_decided
from drain.objects.key import Key
from rules.text.texts import printable
from rules.text.times import format_time

_CONFIRMATION_SECONDS: Final = 20.0
"""By default, a leader renews its Lease every 2 s, and the Lease expires after 15 s."""
_POLL_SECONDS: Final = 0.25


class LeaseChange(NamedTuple):
    before: Leadership
    after: Leadership


def leases_to_change(found: FoundLeases) -> list[Leadership]:
    """Return the named Lease, else every leader's, else the stopped controller's.

    Raises InputError.
    """
    try:
        chosen = found.choose()
    except InputError as error:
        hint = f"If the controller's log says that a rule rejects its Lease, see {RUNBOOK}"
        raise InputError(f"{error.message}. {hint}") from None
    return found.leaders if found.leaders and not found.named else [chosen]


async def pause_controllers(
    cluster: Cluster, found: FoundLeases, reason: str | None
) -> list[LeaseChange]:
    """Store the pause. A ``reason`` of None keeps the stored reason.

    Raises ClusterFailure, and InputError for a named Lease that is left over.
    """
    writes, leaders = [], found.leaders
    for before in leases_to_change(found):
        if leaders and not before.leader:
            running = lease_name(leaders[0].lease)
            raise InputError(
                f"nothing was paused: no controller holds the Lease {lease_name(before.lease)}, "
                f"but one holds {running}; pause it with --lease {running}"
            )
        now = cluster.time.now()
        stored = before.pause or Pause("", now)
        annotations = {
            PAUSED: stored.reason if reason is None else reason,
            PAUSED_TIME: format_time(stored.since or now),
        }
        writes.append((before, annotations))
    return await _annotate(cluster, writes)


async def resume_controllers(cluster: Cluster, found: FoundLeases) -> list[LeaseChange]:
    """Remove the pause. Raises ClusterFailure or InputError."""
    annotations = {PAUSED: None, PAUSED_TIME: None}
    return await _annotate(cluster, [(before, annotations) for before in leases_to_change(found)])


@contextmanager
def explain_slow_write() -> Iterator[None]:
    """Turn a timeout into a ClusterError. The command has just read the Lease, so the server is up.

    The API server restarts a patch whenever the leader renews its Lease, so a slow one never ends.
    """
    try:
        yield
    except (ServerFailure, Unreachable) as failure:
        if not _is_timeout(failure):
            raise
        message = (
            f"{str(failure).rstrip('.')}. The API server answers reads, but did not confirm the "
            "change of the controller's Lease in time. Probably an admission webhook or etcd is "
            "slow. If it is a webhook, exempt Leases from it. Then try again; see "
            "docs/incidents.md#an-api-server-is-slow"
        )
        raise ClusterError(printable(message)) from None


def _is_timeout(failure: ServerFailure | Unreachable) -> bool:
    if isinstance(failure, Unreachable):
        return failure.is_slow
    return failure.code == HTTPStatus.GATEWAY_TIMEOUT


async def wait_for_renewals(
    cluster: Cluster, stored: Sequence[Leadership]
) -> dict[Key, Leadership]:
    """Return the state of each Lease that is renewed in time, or has no leader.

    A renewal after the write of ``stored`` proves that the leader is alive and has read the write.
    All Leases share one time limit, because a tenant can create any number of unrenewed ones.
    """
    confirmed = {each.lease: each for each in stored if not each.leader}
    waiting = {each.lease: each.heard for each in stored if each.leader}
    with suppress(TimeoutError):
        async with asyncio.timeout(_CONFIRMATION_SECONDS):
            while waiting:
                await asyncio.sleep(_POLL_SECONDS)
                for key, heard in list(waiting.items()):
                    try:
                        lease = await cluster.get(LEASES, key)
                    except ClusterFailure:
                        del waiting[key]
                        continue
                    state = read_leader_status(key, lease, cluster.time.now())
                    if not state.leader or state.heard != heard:
                        confirmed[key] = state
                        del waiting[key]
    return confirmed


async def _annotate(
    cluster: Cluster, writes: Sequence[tuple[Leadership, Mapping[str, str | None]]]
) -> list[LeaseChange]:
    """Change each Lease that can be changed. Raises ClusterFailure if there is none.

    A tenant's Lease can reject the change, and must not keep it from the controller's.
    """
    changes, failures = [], []
    for before, annotations in writes:
        key = before.lease
        write = partial(cluster.merge, LEASES, key, {"metadata": {"annotations": annotations}})
        try:
            lease = await retry_until_decided(write)
        except (Conflict, Forbidden, NotFound, Rejected) as failure:
            failures.append(_with_remedy(failure, key))
        else:
            changes.append(LeaseChange(before, read_leader_status(key, lease, cluster.time.now())))
    if not changes:
        raise failures[0]
    return changes


def _with_remedy(failure: ClusterFailure, key: Key) -> ClusterFailure:
    if not (isinstance(failure, Rejected) and is_from_other_rule(failure.message)):
        return failure
    return Rejected(
        f"another admission rule rejects the controller's Lease: {failure}. If it requires "
        f"a label, run 'kubectl label lease -n {key.namespace} {key.name} --overwrite "
        f"KEY=VALUE'. Otherwise exempt the Lease from it; see {RUNBOOK}"
    )
