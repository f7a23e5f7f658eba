"""Requests and responses, as an API server reads and writes them."""

from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, unquote

_VERBS = {"GET": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}
_REASONS = {HTTPStatus.INTERNAL_SERVER_ERROR: "InternalError"}
"""Where a Status' reason is not the HTTP phrase without its spaces."""


@dataclass(slots=True)
class Request:
    user: str
    verb: str
    path: str
    query: dict[str, str]
    headers: dict[str, str]
    body: Any
    group: str = ""
    resource: str = ""
    """Empty for discovery and for ``/version``."""
    namespace: str = ""
    name: str = ""
    subresource: str = ""

    @property
    def rbac_resource(self):
        return f"{self.resource}/{self.subresource}".rstrip("/")

    @property
    def is_dry_run(self):
        options = (self.body or {}).get("deleteOptions", {})
        return "dryRun" in self.query or bool(options.get("dryRun"))

    @property
    def kind(self):
        """Requests of one kind fail together."""
        prefix = "dry-run " if self.is_dry_run else ""
        return f"{prefix}{self.verb} {self.rbac_resource or self.path}"


def parse_request(user, method, target, body=None, *, query=None, headers=()):
    path, _, encoded = target.partition("?")
    query = dict(parse_qsl(encoded) if encoded else query or {})
    request = Request(user, _VERBS[method], path, query, dict(headers), body)
    match [unquote(each) for each in path.strip("/").split("/")]:
        case ["api", _, *parts] if parts:
            pass
        case ["apis", group, _, *parts] if parts:
            request.group = group
        case _:
            return request
    if parts[0] == "namespaces" and len(parts) > 2:
        _, request.namespace, *parts = parts
    request.resource, request.name, request.subresource = [*parts, "", ""][:3]
    if request.verb == "get" and not request.name:
        request.verb = "watch" if "watch" in query else "list"
    return request


class Reply(NamedTuple):
    code: int
    body: Any


class StatusError(Exception):
    """Ends a request with a ``metav1.Status``."""

    def __init__(self, code, message, **details):
        super().__init__(message)
        status = {
            "apiVersion": "v1",
            "kind": "Status",
            "status": "Failure",
            "code": code,
            "reason": _REASONS.get(code, HTTPStatus(code).phrase.replace(" ", "")),
            "message": message,
            "details": details,
        }
        self.reply = Reply(code, status)


def not_found(request):
    message = f'{request.resource} "{request.name}" not found'
    return StatusError(404, message, name=request.name, kind=request.resource)


def forbidden(request):
    """Return the authorizer's denial."""
    denial = f'forbidden: User "{request.user}" cannot {request.verb}'
    if not request.resource:
        return StatusError(403, f'{denial} path "{request.path}"')
    subject = f"{request.resource}.{request.group}".rstrip(".")
    if request.name:
        subject += f' "{request.name}"'
    scope = (
        f'in the namespace "{request.namespace}"' if request.namespace else "at the cluster scope"
    )
    resource = f'resource "{request.rbac_resource}" in API group "{request.group}"'
    return StatusError(403, f"{subject} is {denial} {resource} {scope}")
