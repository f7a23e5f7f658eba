"""Make a command import only the modules that it uses, which halves the CPU time of its start.

A lazy import runs when its name is first used. So Usher's modules may not import anything only for
its side effect. Python never defers an import in a function or in a ``try`` statement.
"""

import atexit
import gc
import sys
from collections.abc import Sequence
from typing import Final

_SERVERS: Final = frozenset({"certs", "controller", "serve", "supervise"})
"""These commands can run for months, and must not wait for an import, or fail at one."""
_OWN_PACKAGES: Final = frozenset(
    {"certs", "cli", "cluster", "controller", "drain", "rules", "usher_responder", "webhook"}
)
_LIBRARIES: Final = frozenset({"aiohttp", "kubernetes_asyncio", "pydantic", "rich", "structlog"})
"""The slowest libraries to import. None of them relies on the side effect of an import."""
# The filter also sees the standard library's own ``lazy import``, which must remain lazy.
_LAZY_PACKAGES: Final = _OWN_PACKAGES | _LIBRARIES | sys.stdlib_module_names
_OBJECTS_PER_COLLECTION: Final = 100_000
"""Most new objects belong to modules and live until exit, so collecting them only costs time."""


def defer_imports(arguments: Sequence[str]) -> None:
    """Make further imports of this process lazy, unless ``arguments`` start a server."""
    command = next((each for each in arguments if not each.startswith("-")), None)
    if command in _SERVERS:
        return
    sys.set_lazy_imports_filter(_is_lazy)
    sys.set_lazy_imports("all")
    gc.set_threshold(_OBJECTS_PER_COLLECTION)
    atexit.register(gc.freeze)  # Python would collect everything once more before it exits.


def _is_lazy(importer: str | None, *_: object) -> bool:
    return importer is not None and importer.partition(".")[0] in _LAZY_PACKAGES
