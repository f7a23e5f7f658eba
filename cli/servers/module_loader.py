"""Load a server's modules so that they take less memory.

Most of an idle server's memory is code. This loader leaves out two parts of it:

- Modules that the server does not use. Python makes an import lazy if the importer's
  ``__lazy_modules__`` contains the module's name. All other imports still run at the start, so a
  ready server neither waits for an import nor fails at one. ``sys.set_lazy_imports_filter`` cannot
  do this, because it would also undo every ``lazy import``.
- The annotations of functions. Python keeps a second function for each one, to evaluate them.
"""

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import FunctionType, ModuleType
lazy from typing import Final

UNUSED: Final = (
    "aiohttp.client_middleware_digest_auth",
    "aiohttp.tracing",
    "aiohttp.web_fileresponse",
    "aiohttp.web_ws",
    "argparse",
    "cryptography.hazmat.primitives.serialization.ssh",
    "msgspec._json_schema",
    "netrc",
)
"""What libraries import, but no server uses."""
_LAZY_BY_COMMAND: Final[frozendict[str, tuple[str, ...]]] = frozendict(
    certs=("difflib", "prometheus_client.context_managers", "usher_responder._runner"),
    # The webhook only reads certificates, and has read one by the time that it is ready.
    serve=("cryptography", "prometheus_client.context_managers", "usher_responder._runner"),
    # The controller creates the enabled add-ons before it listens.
    controller=(
        "controller.add_ons.cluster_autoscaler.add_on",
        "controller.add_ons.node_health.add_on",
    ),
    supervise=("typing",),
)


def install_module_loader(command: str) -> None:
    """Use the loader for all further modules of the server, except the standard library's."""
    lazy_modules = _Packages((*UNUSED, *_LAZY_BY_COMMAND.get(command, ())))
    sys.meta_path.insert(sys.meta_path.index(PathFinder), _Finder(lazy_modules))


class _Packages:
    """Contains the named modules, and those below them."""

    def __init__(self, names: Sequence[str]) -> None:
        self._prefixes = tuple(f"{name}." for name in names)

    def __contains__(self, module: str) -> bool:
        return f"{module}.".startswith(self._prefixes)


class _Finder:
    def __init__(self, lazy_modules: _Packages) -> None:
        self._lazy_modules = lazy_modules

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if name.partition(".")[0] in sys.stdlib_module_names:
            return None
        spec = PathFinder.find_spec(name, path, target)
        if spec and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _Loader(name, spec.loader.path, self._lazy_modules)
        return spec


class _Loader(SourceFileLoader):
    def __init__(self, name: str, path: str, lazy_modules: _Packages) -> None:
        super().__init__(name, path)
        self._lazy_modules = lazy_modules

    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__lazy_modules__"] = self._lazy_modules
        super().exec_module(module)
        _drop_function_annotations(module)


def _drop_function_annotations(module: ModuleType) -> None:
    """Drop those of functions and methods. Models need the annotations of their classes."""
    for value in vars(module).values():
        # isinstance() would ask a proxy, such as structlog's logger, for its class.
        members = vars(value).values() if issubclass(type(value), type) else (value,)
        for member in members:
            if type(member) is FunctionType and member.__module__ == module.__name__:
                member.__annotate__ = None
