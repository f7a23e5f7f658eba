"""An example responder that moves a Patroni cluster's leader away from a pod before its eviction.

It reads roles from Patroni's REST API, and completes a turn only when another member is the running
leader. An error is never taken for an answer: it propagates, and the SDK calls the handler again.

To use it, apply patroni-responder.yaml, and keep a PDB with ``maxUnavailable: 1``. Then declare the
responder in the pod template. That restarts the pods, including the primary, without a switchover
by this responder. Members must be named after their pods and serve plain HTTP on their pod IPs.

The new leader must be ready, streaming, at most 1 MiB behind and eligible for failover, and have no
open Eviction. If there is a synchronous standby, only such a standby qualifies. A member on a
cordoned node is the last resort.

The primary is evicted anyway after MAX_WAIT_SECONDS, or when errors make the turn time out, unless
the PDB blocks it. Patroni's own failover may still choose a pod that is being evicted.

    Environment variable                                 Default
    RESPONDER                                            postgres.acme.io/switchover
    NAMESPACE, LEASE, HEALTH_PORT (for the SDK's run)    unset
    PATRONI_PORT                                         8008
    PATRONI_KUBERNETES_SCOPE_LABEL                       cluster-name
    PATRONI_RESTAPI_USERNAME, PATRONI_RESTAPI_PASSWORD   unset
    MAX_WAIT_SECONDS                                     3600

It is tested only with asynchronous replication, on PostgreSQL 17 and Patroni 4.1. Synchronous mode
and standby clusters are not tested with a database.
"""

import asyncio
import os
from base64 import b64encode
from collections import defaultdict
from datetime import timedelta
from typing import Any, Final, NamedTuple

import aiohttp
from kubernetes_asyncio import client
from usher_responder import GiveUp, Turn, connect, responder, run
from usher_responder.protocol import GROUP, PLURAL, VERSION, ended_at, pod_of

NAME: Final = os.environ.get("RESPONDER", "postgres.acme.io/switchover")
PORT: Final = int(os.environ.get("PATRONI_PORT", "8008"))
SCOPE_LABEL: Final = os.environ.get("PATRONI_KUBERNETES_SCOPE_LABEL", "cluster-name")
MAX_WAIT: Final = timedelta(seconds=float(os.environ.get("MAX_WAIT_SECONDS", "3600")))
MAX_LAG_BYTES: Final = 2**20
"""The default of Patroni's ``maximum_lag_on_failover``."""
REMOVAL_TAINTS: Final = {"ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted"}
POLL_SECONDS: Final = 2.0
READ_TIMEOUT: Final = aiohttp.ClientTimeout(total=5)
STEP_TIMEOUT_SECONDS: Final = 90.0

_locks: defaultdict[tuple[str, str], asyncio.Lock] = defaultdict(asyncio.Lock)
"""One per Patroni cluster, so that a replica is not released while it is being promoted."""


class MemberPod(NamedTuple):
    """What Kubernetes knows about a member. Patroni names each member after its pod."""

    url: str
    is_ready: bool = True
    is_being_evicted: bool = False
    is_on_drained_node: bool = False


class PatroniError(Exception):
    """A failure whose text has no credentials, so that drain tools may print it."""


@responder(NAME)
async def switch_over(turn: Turn) -> None:
    """Report known causes of failure. Of an exception, the SDK publishes only the type."""
    try:
        await hold_until_safe(turn)
    except PatroniError as error:
        await turn.report(error)
        raise


async def hold_until_safe(turn: Turn) -> None:
    """Hold the pod until another member leads, or until MAX_WAIT has passed."""
    namespace = turn.pod.namespace
    scope = (await turn.get_pod()).labels.get(SCOPE_LABEL)
    if scope is None:
        raise PatroniError(
            f"the pod has no label {SCOPE_LABEL}; set PATRONI_KUBERNETES_SCOPE_LABEL"
        )
    async with connect() as kubernetes, aiohttp.ClientSession() as http:
        while True:
            async with _locks[namespace, scope], asyncio.timeout(STEP_TIMEOUT_SECONDS):
                pods = await read_pods(kubernetes, namespace, scope)
                is_safe, message = await step(http, turn.pod.name, pods)
            await turn.report(message)
            if is_safe:
                return
            if turn.elapsed > MAX_WAIT:
                raise GiveUp(message)
            await asyncio.sleep(POLL_SECONDS)


async def step(
    http: aiohttp.ClientSession, name: str, pods: dict[str, MemberPod]
) -> tuple[bool, str]:
    """Request a switchover if pod ``name`` leads. Return whether it is safe to evict, and why."""
    members = await read_members(http, pods)
    leader = next((each for each in members if each["role"] in ("leader", "standby_leader")), None)
    if leader is None or leader.get("state") not in ("running", "streaming", "in archive recovery"):
        return False, "waiting for the cluster to have a running leader"
    if leader["name"] not in pods:
        raise PatroniError(f"the leader {leader['name']} is not one of the pods {sorted(pods)}")
    if leader["name"] != name:
        return True, f"{leader['name']} is the leader"
    candidate = choose_candidate(members, pods)
    if candidate is None:
        return False, "waiting for a replica that is ready, caught up and not being evicted"
    # Patroni rejects the request if the leader has changed, so a repeated request is harmless.
    body = {"leader": name, "candidate": candidate}
    async with http.post(f"{pods[name].url}/switchover", json=body, headers=credentials()) as reply:
        return False, f"switchover to {candidate}: HTTP {reply.status}: {await reply.text()}"


def choose_candidate(members: list[dict[str, Any]], pods: dict[str, MemberPod]) -> str | None:
    """Pick the replica to promote, or None if no replica is fit.

    A pod that is being evicted never qualifies: it may have had its turn already, and would be
    evicted as the leader. A pod on a drained node is the last resort. It costs a second switchover,
    but its own eviction may be queued behind the leader's, so waiting could deadlock.
    """
    synchronous = [each for each in members if each["role"] in ("sync_standby", "quorum_standby")]
    ranked = [
        (pod.is_on_drained_node, member["lag"], member["name"])
        for member in synchronous or [each for each in members if each["role"] == "replica"]
        if (pod := pods.get(member["name"])) and pod.is_ready and not pod.is_being_evicted
        if member.get("state") == "streaming"
        if isinstance(member.get("lag"), int) and member["lag"] <= MAX_LAG_BYTES
        if not member.get("tags", {}).get("nofailover")
        if member.get("tags", {}).get("failover_priority", 1) > 0
    ]
    return min(ranked)[2] if ranked else None


async def read_members(
    http: aiohttp.ClientSession, pods: dict[str, MemberPod]
) -> list[dict[str, Any]]:
    """Fetch Patroni's member list from the first pod that answers."""
    errors = []
    for name, pod in pods.items():
        try:
            async with http.get(f"{pod.url}/cluster", timeout=READ_TIMEOUT) as reply:
                reply.raise_for_status()
                return list((await reply.json())["members"])
        except (aiohttp.ClientError, TimeoutError) as error:
            errors.append(f"{name}: {str(error) or 'timed out'}")
    raise PatroniError(f"no Patroni member answers: {'; '.join(errors) or 'no pod has an IP'}")


async def read_pods(api: client.ApiClient, namespace: str, scope: str) -> dict[str, MemberPod]:
    """Fetch the cluster's pods that have an IP, by name."""
    core = client.CoreV1Api(api)
    pods = await core.list_namespaced_pod(namespace, label_selector=f"{SCOPE_LABEL}={scope}")
    evictions = await client.CustomObjectsApi(api).list_namespaced_custom_object(
        GROUP, VERSION, namespace, PLURAL
    )
    evicted = {pod_of(each).uid for each in evictions["items"] if ended_at(each) is None}
    members = {}
    for pod in pods.items:
        if ip := pod.status.pod_ip:
            node = (await core.read_node(pod.spec.node_name)).spec
            taints = {taint.key for taint in node.taints or ()}
            conditions = {each.type: each.status for each in pod.status.conditions or ()}
            members[pod.metadata.name] = MemberPod(
                url=f"http://[{ip}]:{PORT}" if ":" in ip else f"http://{ip}:{PORT}",
                is_ready=conditions.get("Ready") == "True" and not pod.metadata.deletion_timestamp,
                is_being_evicted=pod.metadata.uid in evicted,
                is_on_drained_node=bool(node.unschedulable or taints & REMOVAL_TAINTS),
            )
    return members


def credentials() -> dict[str, str]:
    """Build the Authorization header, if Patroni's REST API has a password."""
    if "PATRONI_RESTAPI_USERNAME" not in os.environ:
        return {}
    login = f"{os.environ['PATRONI_RESTAPI_USERNAME']}:{os.environ['PATRONI_RESTAPI_PASSWORD']}"
    return {"Authorization": f"Basic {b64encode(login.encode()).decode()}"}


if __name__ == "__main__":
    run(
        switch_over,
        namespace=os.environ.get("NAMESPACE"),
        lease=os.environ.get("LEASE"),
        health_port=int(port) if (port := os.environ.get("HEALTH_PORT")) else None,
    )
