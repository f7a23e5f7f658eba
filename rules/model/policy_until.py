"""Models of a policy's ``wait.until``."""

from typing import Annotated

from rules.constraints import Required
from rules.model.api import ApiType, Int32


class HttpGet(ApiType):
    """An endpoint on the pod's own IP. It has no host, scheme or headers, by design."""

    port: Annotated[Int32 | str | None, Required()] = None
    """The name or number of a port that the pod declares."""
    path: str = ""
    """The path, with an optional query. Empty means ``/``."""


class WaitUntil(ApiType):
    """A question to the pod, which is held until it answers yes."""

    http_get: Annotated[HttpGet | None, Required()] = None
