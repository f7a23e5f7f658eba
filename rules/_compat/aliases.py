"""Keep released module paths and names importable after they move.

Each top-level package lists its aliases in ``_compat.py``, as ``old: new``::

    "cluster.pauses": "cluster.backoff"                    a module or a whole package
    "webhook.review:encode": "webhook.response:encode"     a function, class or constant
    "rules.field:Path.old": "new"                          a method or attribute of that class
    "rules.api:ApiType.old": "rules._old:function"         a method that only old programs need

A target is imported only when its alias is used. Type checkers do not see aliases, so mypy
reports any use of an old name inside Usher.
"""

import sys
from collections.abc import Mapping, Sequence
from functools import partial, reduce
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any


def install(aliases: Mapping[str, str]) -> None:
    """Register the aliases of a package. Call this before importing any of its modules."""
    for old, new in aliases.items():
        module, _, name = old.partition(":")
        if name:
            _FINDER.names.setdefault(module, {})[name] = new
        else:
            _FINDER.modules[module] = new
    if _FINDER not in sys.meta_path:
        sys.meta_path.insert(0, _FINDER)


class _AliasFinder:
    """Import hook that makes the old names of renamed modules and members importable."""

    def __init__(self) -> None:
        self.modules: dict[str, str] = {}
        self.names: dict[str, dict[str, str]] = {}

    def find_spec(
        self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        successor = self._new_module_name(name)
        if successor is None and name not in self.names:
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is None or spec.loader is None:
            if successor:
                import_module(successor)  # Fail now if a moved package has no such module.
            spec = ModuleSpec(name, None, is_package=True)
        loader: Any = _AliasLoader(spec.loader, self.names.get(name, {}), successor)
        spec.loader = loader
        return spec

    def _new_module_name(self, module: str) -> str | None:
        prefix = module
        while prefix and prefix not in self.modules:
            prefix = prefix.rpartition(".")[0]
        return self.modules[prefix] + module.removeprefix(prefix) if prefix else None


class _AliasLoader:
    """Import loader that executes a module, unless it has moved, and adds its old names."""

    def __init__(self, source: Any, names: Mapping[str, str], successor: str | None) -> None:
        self._source = source
        self._names = names
        self._successor = successor
        self.replaced: dict[str, list[Any]] = {}
        """The values that assignments to old names have replaced, oldest first."""

    def __getattr__(self, name: str) -> Any:
        return getattr(self._source, name)  # get_source() and the like, for tracebacks and runpy

    def create_module(self, _spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        if self._source:
            self._source.exec_module(module)
        vars(module)["_alias_loader"] = self
        module.__class__ = _AliasedModule
        for old, new in self._names.items():
            owner, _, member = old.partition(".")
            if member and ":" in new:
                setattr(getattr(module, owner), member, _ExternalMethod(new))
            elif member:
                cls = getattr(module, owner)
                setattr(cls, member, _MemberAlias(cls, member, new))
                cls.__init_subclass__ = classmethod(partial(_forward_overrides, cls))

    def new_place(self, name: str) -> tuple[object, str] | None:
        """Return the object that now has an old name of the module, and its name there."""
        if name in self._names:
            return _locate(self._names[name])
        if self._successor and not name.startswith("__"):
            return import_module(self._successor), name
        return None

    def star_names(self, module: ModuleType) -> list[str]:
        """Return the names that ``from module import *`` binds, old ones included."""
        names = [*vars(module), *(old for old in self._names if "." not in old)]
        if self._successor:
            successor = import_module(self._successor)
            names += getattr(successor, "__all__", vars(successor))
        return [name for name in dict.fromkeys(names) if not name.startswith("_")]


def _locate(target: str) -> tuple[Any, str]:
    """Return the owner and the last name of ``module:name`` or ``module:Class.name``."""
    module, _, path = target.partition(":")
    *owners, name = path.split(".")
    return reduce(getattr, owners, import_module(module)), name


class _AliasedModule(ModuleType):
    """A module that forwards reading and assigning its old names."""

    _alias_loader: _AliasLoader

    def __getattr__(self, name: str) -> Any:
        if name == "__all__":
            return self._alias_loader.star_names(self)
        if place := self._alias_loader.new_place(name):
            return getattr(*place)
        raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")

    def __setattr__(self, name: str, value: Any) -> None:
        # An import binds a submodule in its package. That must not replace the new package's.
        is_submodule = isinstance(value, ModuleType) and value.__name__ == f"{self.__name__}.{name}"
        place = None if is_submodule or name in vars(self) else self._alias_loader.new_place(name)
        if place and hasattr(*place):
            self._alias_loader.replaced.setdefault(name, []).append(getattr(*place))
            setattr(*place, value)
        else:
            super().__setattr__(name, value)

    def __delattr__(self, name: str) -> None:
        # mock.patch and pytest undo a patch by deleting a name that was not in ``__dict__``.
        loader = self._alias_loader
        if (values := loader.replaced.get(name)) and (place := loader.new_place(name)):
            setattr(*place, values.pop())
        else:
            super().__delattr__(name)


class _ExternalMethod:
    """Descriptor for a method that another module defines."""

    def __init__(self, target: str) -> None:
        self._target = target

    def __get__(self, instance: object, cls: type) -> Any:
        return getattr(*_locate(self._target)).__get__(instance, cls)


class _MemberAlias:
    """Descriptor that forwards a renamed method or attribute to its new name."""

    def __init__(self, owner: type, old: str, new: str) -> None:
        self._owner, self._old, self.new = owner, old, new

    def __get__(self, instance: object, cls: type) -> Any:
        from inspect import getattr_static  # noqa: PLC0415 - slow to import, and rarely needed

        if getattr_static(cls, self._old) is not self:  # an override is calling super()
            return getattr_static(self._owner, self.new).__get__(instance, cls)
        if instance is None:
            return getattr(cls, self.new, self)
        return getattr(instance, self.new)

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self.new, value)


def _forward_overrides(base: type[Any], subclass: type, /, **options: Any) -> None:
    """Make a subclass that overrides a member's old name override its new name too."""
    super(base, subclass).__init_subclass__(**options)
    for name, value in list(vars(subclass).items()):
        if isinstance(alias := vars(base).get(name), _MemberAlias):
            setattr(subclass, alias.new, vars(subclass).get(alias.new, value))


_FINDER = _AliasFinder()
