"""Decode AdmissionReview requests.

Source: ``k8s.io/api/admission/v1``, Kubernetes 1.37.2.
"""

from collections.abc import Sequence
from datetime import datetime
from functools import lru_cache
from typing import Final

from msgspec import Raw, Struct

from rules.evaluate import validates_deletion
from rules.field import FieldError, Path
from rules.model.api import ApiType, ObjectMeta, Pod
from rules.model.decode import (
    KIND_SCHEMAS,
    DecodeError,
    KindSchema,
    has_controller,
    load,
    read,
    read_object,
)
from rules.model.partial_decoding import UndecodableField, decode_partially
from rules.model.request import STATUS, Operation, Request, User, ValidatedObject
from rules.rule_parts.patch import Document
from rules.text.texts import is_control_character

API_VERSION: Final = "admission.k8s.io/v1"
API_VERSIONS: Final = (API_VERSION, "admission.k8s.io/v1beta1")
"""Both versions have the same fields."""
KIND: Final = "AdmissionReview"

MAX_UID: Final = 1024
"""In bytes. API servers send 36 (``uuid.NewUUID``)."""

_MAX_CACHED_USER: Final = 2048
"""In bytes. A ServiceAccount's ``userInfo`` has about 700."""

_REQUEST: Final = Path("request")
_UID: Final = _REQUEST.child("uid")
_OPERATIONS: Final = {operation.value: operation for operation in Operation}


class _GroupVersionKind(Struct, frozen=True, gc=False):  # metav1.GroupVersionKind
    group: str = ""
    version: str = ""
    kind: str = ""


class _GroupVersionResource(Struct, frozen=True, gc=False):  # metav1.GroupVersionResource
    group: str = ""
    version: str = ""
    resource: str = ""


class _UserInfo(Struct, frozen=True, gc=False):  # authentication/v1 UserInfo
    username: str = ""
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: dict[str, tuple[str, ...]] = {}


_NULL: Final = b"null"
_ABSENT: Final = Raw(_NULL)


class _AdmissionRequest(Struct, frozen=True, gc=False, rename="camel"):
    """The fields of ``admission/v1 AdmissionRequest`` that Usher reads."""

    uid: str = ""
    kind: _GroupVersionKind = _GroupVersionKind()
    resource: _GroupVersionResource = _GroupVersionResource()
    sub_resource: str = ""
    name: str = ""
    namespace: str = ""
    operation: str = ""
    user_info: Raw = _ABSENT
    object: Raw = _ABSENT
    old_object: Raw = _ABSENT
    dry_run: bool = False
    request_kind: Raw = _ABSENT


class _AdmissionReview(Struct, frozen=True, gc=False, rename="camel"):
    api_version: str = ""
    kind: str = ""
    request: _AdmissionRequest | None = None


class _AnyObject(ApiType):
    metadata: ObjectMeta = ObjectMeta()


class _DecodedObject(Struct, frozen=True, gc=False):
    readable: ValidatedObject | None = None
    undecodable: Sequence[UndecodableField] = ()


_NO_OBJECT: Final = _DecodedObject()


class Review(Struct, frozen=True, gc=False):
    """A decoded admission request. ``request`` is None if no rule applies to its resource."""

    uid: str
    operation: Operation
    group: str
    kind: str
    resource: str
    subresource: str
    name: str
    namespace: str
    user: User
    dry_run: bool
    request: Request | None
    raw: Raw
    """The request's object as undecoded JSON."""
    api_version: str = API_VERSION
    """The response must use the request's version."""
    is_partial: bool = False
    """Whether the request's object has undecodable fields, which ``request`` lacks."""
    type_errors: tuple[FieldError, ...] = ()
    """The errors of those fields, unless the stored object has the same values."""
    version: str = ""
    """The version in ``request.kind``."""
    is_hand_written: bool = False
    """Whether it lacks ``request.requestKind``, which every API server sends."""
    old_raw: Raw = _ABSENT
    """The request's old object as undecoded JSON."""

    def document(self) -> Document:
        """Decode the request's object with all its fields. Raises DecodeError."""
        document: Document = load(bytes(self.raw))
        return document

    def metadata(self) -> ObjectMeta:
        """Decode the metadata of the request's object, whatever its kind. Raises DecodeError."""
        return read(_AnyObject, self.raw).metadata


def decode(data: bytes, now: datetime) -> Review:
    """Decode an AdmissionReview received at ``now``. Raises DecodeError if it is malformed."""
    api_version, wire = _read_admission_review(data)
    operation = _OPERATIONS.get(wire.operation)
    if operation is None:
        listed = ", ".join(_OPERATIONS)
        raise DecodeError(f"must be one of {listed}", _REQUEST.child("operation"))
    _check_uid(wire.uid)
    kind, resource, user = wire.kind, wire.resource, _decode_user(wire.user_info)
    schema = _find_kind_schema(kind, resource, wire.sub_resource)
    request, new, old = None, _NO_OBJECT, _NO_OBJECT
    if schema is not None:
        new, old = _decode_objects(wire, operation, schema)
        request = Request(
            operation=operation,
            now=now,
            object=new.readable,
            old_object=old.readable,
            subresource=wire.sub_resource,
            name=wire.name,
            namespace=wire.namespace,
            root=schema.root,
            user=user,
            dry_run=wire.dry_run,
            has_controller=bool(schema.root) and has_controller(wire.object),
        )
    return Review(
        uid=wire.uid,
        operation=operation,
        group=kind.group,
        kind=kind.kind,
        resource=resource.resource,
        subresource=wire.sub_resource,
        name=wire.name,
        namespace=wire.namespace,
        user=user,
        dry_run=wire.dry_run,
        request=request,
        raw=wire.object,
        api_version=api_version,
        is_partial=bool(new.undecodable),
        type_errors=_new_type_errors(new, old) if new.undecodable else (),
        version=kind.version,
        is_hand_written=wire.request_kind is _ABSENT,
        old_raw=wire.old_object,
    )


def _read_admission_review(data: bytes) -> tuple[str, _AdmissionRequest]:
    try:
        data.isascii() or data.decode()  # msgspec does not check the fields that it skips
    except UnicodeDecodeError as error:
        raise DecodeError(f"must be UTF-8: {error}") from None
    try:
        envelope = read(_AdmissionReview, data)
    except DecodeError as error:
        is_object = error.path or data.lstrip()[:1] == b"{"
        raise error if is_object else DecodeError(f"must be one {KIND} object") from None
    if envelope.api_version not in API_VERSIONS:
        raise DecodeError(f"must be '{API_VERSION}'", Path("apiVersion"))
    if envelope.kind != KIND:
        raise DecodeError(f"must be '{KIND}'", Path("kind"))
    if envelope.request is None:
        raise DecodeError("must be an object", _REQUEST)
    return envelope.api_version, envelope.request


def _find_kind_schema(
    kind: _GroupVersionKind, resource: _GroupVersionResource, subresource: str
) -> KindSchema | None:
    """Return the kind's schema, or None if no rule applies to this resource."""
    schema = KIND_SCHEMAS.get((kind.group, kind.version, kind.kind))
    if schema is None or subresource not in ("", STATUS):
        return None
    is_match = resource.group == kind.group and resource.resource == resource_plural(kind.kind)
    return schema if is_match or not resource.resource else None


@lru_cache(maxsize=64)
def resource_plural(kind: str) -> str:
    """Return the resource name of a kind that Usher validates."""
    name = kind.lower()
    return f"{name[:-1]}ies" if name.endswith("y") else f"{name}s"


def _check_uid(uid: str) -> None:
    if not uid:
        raise DecodeError("must not be empty", _UID)
    if len(uid.encode()) > MAX_UID:
        raise DecodeError(f"may not be more than {MAX_UID} bytes", _UID)
    if not uid.isprintable() and any(map(is_control_character, uid)):
        raise DecodeError("must not contain control characters", _UID)


def _decode_user(info: Raw) -> User:
    """Decode ``userInfo``, from a cache if it is small: a few users send most requests."""
    return (_read_cached_user if len(info) <= _MAX_CACHED_USER else _read_user)(bytes(info))


def _read_user(info: bytes) -> User:
    """If ``info`` is malformed, return an empty user, who has no permissions."""
    try:
        user = read(_UserInfo, info)
    except DecodeError:
        return User()
    return User(user.username, user.groups, user.uid, tuple(user.extra.items()))


_read_cached_user: Final = lru_cache(maxsize=128)(_read_user)


def _decode_objects(
    wire: _AdmissionRequest, operation: Operation, schema: KindSchema
) -> tuple[_DecodedObject, _DecodedObject]:
    """Decode the new and the old object, each only if the rules validate it."""
    new = old = _NO_OBJECT
    if operation in (Operation.CREATE, Operation.UPDATE):
        new = _decode_object(schema, wire.object, "object", operation)
    if operation == Operation.UPDATE:
        old = _decode_object(schema, wire.old_object, "oldObject", operation)
    elif operation == Operation.DELETE:
        old = _DecodedObject(_decode_deleted_object(schema, wire.old_object))
    return new, old


def _new_type_errors(new: _DecodedObject, old: _DecodedObject) -> tuple[FieldError, ...]:
    """An unchanged value is no error, so that a stored object can still lose its finalizers."""
    stored = {each.error.field: each for each in old.undecodable}
    return tuple(each.error for each in new.undecodable if stored.get(each.error.field) != each)


def _decode_object(schema: KindSchema, raw: Raw, key: str, operation: Operation) -> _DecodedObject:
    try:
        if schema.model is Pod:  # an API server has decoded it, so an error is the review's
            return _DecodedObject(read_object(schema, raw))
        return _DecodedObject(*decode_partially(schema.model, raw))
    except DecodeError as error:
        path = _REQUEST.child(key)
        if bytes(raw) == _NULL:
            raise DecodeError(f"must be set on {operation}", path) from None
        inner = path.child(error.path) if error.path else path
        raise DecodeError(error.detail, inner) from None


def _decode_deleted_object(schema: KindSchema, raw: Raw) -> ValidatedObject | None:
    """Decode a DELETE's ``oldObject``; None, which admits it, if malformed or no rule applies."""
    if bytes(raw) == _NULL:
        raise DecodeError(f"must be set on {Operation.DELETE}", _REQUEST.child("oldObject"))
    if not validates_deletion(schema.model):
        return None
    try:
        return read_object(schema, raw)
    except DecodeError:
        return None
