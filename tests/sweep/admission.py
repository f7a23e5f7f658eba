"""The admission chain: Usher's webhooks as the chart registers them, and one policy."""

import asyncio
import base64
from types import SimpleNamespace

import msgspec
from aiohttp import web

from tests.builders.reviews import review
from tests.rules.json_patch import apply_patch
from tests.sweep.messages import StatusError
from tests.sweep.users import CONTROLLER

PINNED = "pinned"
"""The workload whose eviction an admission policy denies to every user but the controller."""
SEALED = "sealed"
"""The workload whose eviction that policy denies to every user."""
_GATE_SECONDS, _RETRY_SECONDS, _VALIDATE_SECONDS, _MUTATE_SECONDS = 10, 5, 5, 3
_VALIDATED = {"evictions": "Eviction", "evictionrequests": "EvictionRequest"}


class _WebhookRequest(dict):
    """The parts of an aiohttp request that the webhook reads."""

    def __init__(self, target, body):
        self.raw_path, self.match_info = target, {}
        self.headers, self.content_length = {"Content-Type": "application/json"}, len(body)
        self.content = SimpleNamespace(is_eof=lambda: True, read_nowait=lambda: body)


class Admission:
    def __init__(self, storage):
        self._storage = storage
        self.handlers = {}
        """The webhook's handlers, by path."""

    async def admit_write(self, request, new, old):
        if request.resource not in _VALIDATED or request.user == CONTROLLER:
            return
        kind = (request.group, "v1alpha1", _VALIDATED[request.resource])
        document = _review(request, kind, new, old)
        if not await self._call("validate.usher.dev", "/validate", _VALIDATE_SECONDS, document):
            message = 'Internal error occurred: failed calling webhook "validate.usher.dev"'
            raise StatusError(500, message)

    async def mutate_pod(self, request, pod):
        """Return the pod with the webhook's patch, under ``failurePolicy: Fail``."""
        webhook, document = "pods.mutate.usher.dev", _review(request, ("", "v1", "Pod"), pod, None)
        if not (answer := await self._call(webhook, "/mutate", _MUTATE_SECONDS, document)):
            raise StatusError(500, f'Internal error occurred: failed calling webhook "{webhook}"')
        return apply_patch(pod, base64.b64decode(answer["patch"])) if "patch" in answer else pod

    async def admit_eviction(self, request, uid):
        body = request.body
        if "dryRun" in request.query:
            body = body | {"deleteOptions": body.get("deleteOptions", {}) | {"dryRun": ["All"]}}
        document = _review(request, ("policy", "v1", "Eviction"), body, None)
        has_answered = await self._call("start.gate.usher.dev", "/gate", _GATE_SECONDS, document)
        if not has_answered:
            has_answered = await self._call(
                "retry.gate.usher.dev", "/gate", _RETRY_SECONDS, document
            )
        if not has_answered and self._storage.is_backstopped(uid):
            raise _policy_denial(request, "usher-gate", "the pod is still held")
        workload = request.name.rpartition("-")[0]
        if workload == SEALED or (workload == PINNED and request.user != CONTROLLER):
            raise _policy_denial(request, workload, "this pod may not be evicted")
        if not has_answered:
            await self._call("gate.usher.dev", "/gate", _RETRY_SECONDS, document)

    async def _call(self, webhook, path, seconds, document):
        """Return the webhook's answer, or None without one. Raise its denial."""
        if path not in self.handlers:
            return None
        request = _WebhookRequest(f"{path}?timeout={seconds}s", msgspec.json.encode(document))
        try:
            async with asyncio.timeout(seconds):
                response = await self.handlers[path](request)
        except web.HTTPException, TimeoutError:
            return None
        answer = msgspec.json.decode(response.body)["response"]
        if not answer["allowed"]:
            status = answer["status"]
            message = f'admission webhook "{webhook}" denied the request: {status["message"]}'
            raise StatusError(status["code"], message, **status.get("details", {}))
        return answer


def _review(request, kind, new, old):
    return review(
        "UPDATE" if old else "CREATE",
        new,
        old,
        kind=kind,
        resource=request.resource,
        subresource=request.subresource,
        namespace=request.namespace,
        userInfo={"username": request.user},
        dryRun="dryRun" in request.query,
    )


def _policy_denial(request, policy, reason):
    denial = f"ValidatingAdmissionPolicy '{policy}' with binding '{policy}' denied request"
    return StatusError(403, f'pods "{request.name}" is forbidden: {denial}: {reason}')
