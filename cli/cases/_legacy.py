"""Backward-compatible test case classes with positional arguments, accepted by ``run_cases``."""

from typing import Any, ClassVar

from cli.validation._patching import PatchType
from rules.api import ApiType, Time
from rules.request import Operation


class Case(ApiType):
    name: str = ""
    object: Any = None
    old: Any = None
    operation: Operation | None = None
    subresource: str = ""
    patch: PatchType | None = None
    field_manager: str = "kubectl"
    user: str = ""
    groups: tuple[str, ...] = ()
    now: Time | None = None
    denied: tuple[str, ...] = ()
    warned: tuple[str, ...] | None = None
    stored: ClassVar[bool] = False


class CaseFile(ApiType):
    now: Time | None = None
    namespace: str = "default"
    rbac: tuple[str, ...] = ()
    cases: tuple[Case, ...] = ()
    policies: ClassVar[None] = None
    mode: ClassVar[str] = "auto"
