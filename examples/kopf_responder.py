"""An example responder for kopf. It needs only the Role of rbac/responder.yaml.

    pip install 'kopf>=1.45' kubernetes-asyncio
    kopf run --standalone --namespace db examples/kopf_responder.py

Replace ``prepare`` and ``undo`` with your own work, and run one replica. WORK_SECONDS sets the
length of the simulated work.

A responder writes nothing but its own status entry. So this one uses only an event handler and an
index: kopf adds a finalizer for timers, daemons and delete handlers, and annotations for all change
handlers. Usher denies the finalizer, and kopf then runs none of that Eviction's change handlers.
The Role does not allow the annotations, and kopf also writes what an event handler returns.

This example gives up after 30 minutes. It does not undo its work after a missed deadline, or if an
Eviction is deleted while kopf is not watching. So requesters should withdraw a request first.
"""

import asyncio
import logging
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from datetime import UTC, datetime, timedelta
from functools import partial
from http import HTTPStatus
from typing import Any, Final, NamedTuple
from weakref import WeakValueDictionary

import kopf
import yaml
from kubernetes_asyncio import client, config

NAME: Final = "db.acme.io/failover"
GROUP: Final = "lifecycle.k8s.io"
VERSION: Final = "v1alpha1"
PLURAL: Final = "evictions"
HEARTBEAT_SPACING: Final = timedelta(seconds=20)
TURN_LIMIT: Final = timedelta(minutes=30)
REQUEST_SECONDS: Final = 10
MAX_RETRY_SECONDS: Final = 60
MAX_MESSAGE: Final = 4000
GAVE_UP_PREFIX: Final = "Gave up:"
REJECTIONS: Final = (HTTPStatus.BAD_REQUEST, HTTPStatus.FORBIDDEN, HTTPStatus.UNPROCESSABLE_ENTITY)

Eviction = Mapping[str, Any]

log = logging.getLogger("responder")


class Pod(NamedTuple):
    namespace: str
    name: str
    uid: str


class TurnOverError(Exception):
    """The responder is no longer Active."""


pod_locks: WeakValueDictionary[Pod, asyncio.Lock] = WeakValueDictionary()
"""kopf handles Evictions concurrently, but a pod's next turn must wait for a running undo."""


# Your work. Both functions must be idempotent: they run again after an error or a restart.


async def prepare(pod: Pod) -> AsyncIterator[str]:
    """Prepare the pod for its eviction. Yield each step: heartbeats are sent only on progress."""
    seconds = int(os.environ.get("WORK_SECONDS", "30"))
    log.info("promoting a replica of %s", pod.name)
    for second in range(1, seconds + 1):
        await asyncio.sleep(1)
        yield f"promoting a replica: {100 * second // seconds} percent"


async def undo(pod: Pod) -> None:
    """Return the pod to service. Real work must check its UID first: it may be a successor."""
    log.info("returned %s to service", pod.name)


# kopf's handlers


@kopf.on.startup()
async def configure(settings: kopf.OperatorSettings, **_: Any) -> None:
    settings.watching.label_selectors[GROUP, VERSION, PLURAL] = NAME
    # The Role allows neither creating Events nor watching CRDs and namespaces.
    settings.posting.enabled = False
    settings.scanning.disabled = True
    try:
        config.load_incluster_config()
    except config.ConfigException:
        await config.load_kube_config()


@kopf.index(GROUP, VERSION, PLURAL)
async def leaving_pods(body: kopf.Body, **_: Any) -> dict[Pod, None]:
    """Index the pods that must stay prepared. kopf fills the index before it calls a handler."""
    has_started = "startTime" in own_entry(body, "responders")
    return {target(body): None} if has_started and "Failed" not in outcome(body) else {}


@kopf.on.event(GROUP, VERSION, PLURAL)
async def follow(
    event: kopf.RawEvent, memo: kopf.Memo, leaving_pods: kopf.Index[Pod, None], **_: Any
) -> None:
    """Start, stop or undo the work. At its start, kopf calls this for each existing Eviction."""
    eviction, is_deleted = event["object"], event["type"] == "DELETED"
    if is_active(eviction) and not is_deleted:
        # In a task, because kopf delivers the Eviction's next event only after this handler.
        if "turn" not in memo:
            memo.turn = asyncio.create_task(take_turn(eviction))
        return
    if turn := memo.pop("turn", None):
        turn.cancel()
        await asyncio.wait([turn])
    if needs_undo(eviction, is_deleted=is_deleted) and "is_undone" not in memo:
        await retry(partial(undo_unless_leaving, target(eviction), leaving_pods))
        memo.is_undone = True


# The protocol


async def take_turn(eviction: Eviction) -> None:
    pod = target(eviction)
    try:
        async with client.ApiClient() as connection:
            api = client.CustomObjectsApi(connection)
            result = await prepare_or_give_up(api, eviction)
            await retry(partial(report, api, eviction, result, is_complete=True))
    except TurnOverError:
        pass  # the watch will deliver the same news
    finally:
        log.info("stopped working on %s", pod.name)


async def prepare_or_give_up(api: client.CustomObjectsApi, eviction: Eviction) -> str:
    """Return the turn's last message, which tells Usher whether the pod is prepared."""
    pod = target(eviction)
    start = datetime.fromisoformat(own_entry(eviction, "responders")["startTime"])
    try:
        async with (
            asyncio.timeout((start + TURN_LIMIT - now()).total_seconds()),
            pod_locks.setdefault(pod, asyncio.Lock()),
        ):
            await retry(partial(prepare_and_report, api, eviction))
    except TimeoutError:
        log.warning("giving up on %s", pod.name)
        return f"{GAVE_UP_PREFIX} the pod was not prepared in time"
    return "done"


async def prepare_and_report(api: client.CustomObjectsApi, eviction: Eviction) -> None:
    await retry(partial(report, api, eviction, "starting"))
    async for progress in prepare(target(eviction)):
        await retry(partial(report, api, eviction, progress))


async def undo_unless_leaving(pod: Pod, leaving: kopf.Index[Pod, None]) -> None:
    """An earlier, canceled Eviction must not undo the work of a later one."""
    async with pod_locks.setdefault(pod, asyncio.Lock()):
        if pod not in leaving:
            await undo(pod)


async def report(
    api: client.CustomObjectsApi, eviction: Eviction, message: str, *, is_complete: bool = False
) -> None:
    """Apply this responder's status entry, with a heartbeat if one is due. Raises TurnOverError."""
    metadata = eviction["metadata"]
    path = (GROUP, VERSION, metadata["namespace"], PLURAL, metadata["name"])
    try:
        stored = await api.get_namespaced_custom_object(*path, _request_timeout=REQUEST_SECONDS)
    except client.ApiException as error:
        if error.status == HTTPStatus.NOT_FOUND:
            raise TurnOverError from error
        raise
    previous = own_entry(stored, "responders")
    is_same = stored["metadata"]["uid"] == metadata["uid"]
    if not is_same or not is_active(stored) or "completionTime" in previous:
        raise TurnOverError

    time = max(now(), datetime.fromisoformat(previous["startTime"]))
    timestamp = f"{time:%Y-%m-%dT%H:%M:%SZ}"
    heartbeat = previous.get("heartbeatTime")
    if heartbeat is None or time - datetime.fromisoformat(heartbeat) >= HEARTBEAT_SPACING:
        heartbeat = timestamp
    text = message[:MAX_MESSAGE].encode(errors="replace").decode()  # without lone surrogates
    entry = {"name": NAME, "heartbeatTime": heartbeat, "message": text}
    if is_complete:
        entry["completionTime"] = timestamp
    try:
        await apply(api, stored, entry)
    except client.ApiException as error:
        if error.status not in REJECTIONS:
            raise
        plain = "the report was rejected"
        if message.startswith(GAVE_UP_PREFIX):
            plain = f"{GAVE_UP_PREFIX} {plain}"
        await apply(api, stored, entry | {"message": plain})
        log.warning("the report %r was rejected: %s", message, error.body)


async def apply(api: client.CustomObjectsApi, stored: Eviction, entry: Mapping[str, str]) -> None:
    """Write the entry, unless the Eviction has changed since it was read."""
    metadata = stored["metadata"]
    patch = {
        "apiVersion": f"{GROUP}/{VERSION}",
        "kind": "Eviction",
        "metadata": {key: metadata[key] for key in ("name", "resourceVersion")},
        "status": {"responders": [entry]},
    }
    await api.patch_namespaced_custom_object_status(
        *(GROUP, VERSION, metadata["namespace"], PLURAL, metadata["name"]),
        # The API server parses YAML, and rejects the library's JSON for an emoji. With the charset
        # in the content type, the library sends these bytes as they are.
        yaml.safe_dump(patch, default_style='"').encode(),
        field_manager=NAME,
        force=True,
        _content_type="application/apply-patch+yaml; charset=utf-8",
        _request_timeout=REQUEST_SECONDS,
    )


async def retry(step: Callable[[], Awaitable[None]]) -> None:
    """Repeat a step until it succeeds or the turn is over. kopf retries no event handler."""
    seconds = 1
    while True:
        try:
            return await step()
        except TurnOverError:
            raise
        except Exception:
            log.exception("retrying in %d s", seconds)
        await asyncio.sleep(seconds)
        seconds = min(2 * seconds, MAX_RETRY_SECONDS)


def needs_undo(eviction: Eviction, *, is_deleted: bool) -> bool:
    """Whether the requests were withdrawn or deleted during or after this responder's turn."""
    has_started = "startTime" in own_entry(eviction, "responders")
    if not has_started or own_entry(eviction, "targetResponders")["state"] == "Interrupted":
        return False
    if reasons := outcome(eviction):
        return reasons.get("Failed") == "CanceledDueToNoRequesters"
    return is_deleted


def is_active(eviction: Eviction) -> bool:
    return own_entry(eviction, "targetResponders").get("state") == "Active"


def outcome(eviction: Eviction) -> dict[str, str]:
    """Return the reason of the condition that has ended the Eviction, by its type."""
    return {
        condition["type"]: condition["reason"]
        for condition in eviction.get("status", {}).get("conditions", ())
        if condition["type"] in ("TargetEvicted", "Failed") and condition["status"] == "True"
    }


def own_entry(eviction: Eviction, field: str) -> Mapping[str, Any]:
    entries = eviction.get("status", {}).get(field, ())
    return next((entry for entry in entries if entry["name"] == NAME), {})


def target(eviction: Eviction) -> Pod:
    pod = eviction["spec"]["target"]["pod"]
    return Pod(eviction["metadata"]["namespace"], pod["name"], pod["uid"])


def now() -> datetime:
    return datetime.now(UTC)  # noqa: TID251 - reports carry the current time
