"""The configuration file: every long flag of every command can stand there."""

import importlib
from pathlib import Path
from typing import Any

import click

from cli.exits import InputError
from cli.suggestions import nearest


def read_configuration(ctx: click.Context, _: click.Parameter, path: Path | None) -> None:
    """Make the values in the file ``path`` the defaults of ``ctx``. Raises InputError."""
    if path is None:
        return
    import yaml  # noqa: PLC0415 - flags alone need none

    try:
        # Every scalar stays text, so that 'off' and 'on' mean here what they mean in a flag.
        text = path.read_bytes()
        content = yaml.load(text, yaml.BaseLoader) or {}  # noqa: S506 - makes text only
    except OSError as error:
        raise InputError(f"--config {path}: {error.strerror}") from None
    except (yaml.YAMLError, UnicodeDecodeError) as error:
        raise InputError(f"--config {path}: must be YAML: {error}") from None
    if not isinstance(content, dict):
        raise InputError(f"--config {path}: must be a map of flags to values")
    root = yaml.compose(text, yaml.BaseLoader)
    keys = [key.value for key, _ in root.value] if isinstance(root, yaml.MappingNode) else []
    if repeated := next((key for key in keys if keys.count(key) > 1), None):
        raise InputError(f"--config {path}: '{repeated}' stands there twice; keep one of them")
    own = _flags(ctx.command)
    settings = {}
    for key, value in content.items():
        if key in own and _fits(ctx, own[key], value):
            settings[own[key].name] = _setting(path, key, own[key], value)
            continue
        commands = _all_flags()
        others = [flags[key] for flags in commands if key in flags]
        if not others:
            known = {flag for flags in commands for flag in flags}
            raise InputError(f"--config {path}: unknown key '{key}'{nearest(key, known)}")
        if not any(_fits(ctx, option, value) for option in others):
            # Nobody takes this value: say so in the words of the nearest option.
            option = own.get(key, others[0])
            settings[option.name] = _setting(path, key, option, value)
    ctx.default_map = {**(ctx.default_map or {}), **settings}


def _fits(ctx: click.Context, option: click.Parameter, value: Any) -> bool:
    """Whether ``option`` takes ``value``; one file serves commands with different choices."""
    try:
        option.type_cast_value(ctx, _setting(Path(), "", option, value))
    except click.ClickException:
        return False
    return True


def _setting(path: Path, key: str, option: click.Parameter, value: Any) -> Any:
    """``value`` as click takes it from a default map: text, or a list where flags may repeat."""
    if isinstance(option, click.Option) and option.multiple:
        if isinstance(value, dict):
            value = [f"{name}={choice}" for name, choice in value.items()]
        value = value if isinstance(value, list) else [value]
        if all(isinstance(item, str) for item in value):
            return value
    elif isinstance(value, str):
        return value
    raise InputError(f"--config {path}: '{key}' must have one value")


def _all_flags() -> list[dict[str, click.Parameter]]:
    """The long flags of each command. Imports all of them."""
    from cli.main import usher  # noqa: PLC0415 - the commands import this module

    names = usher.list_commands(click.Context(usher))
    return [_flags(importlib.import_module(f"cli.commands.{name}").command) for name in names]


def _flags(command: click.Command) -> dict[str, click.Parameter]:
    """A command's long flags, and those of the commands below it, without dashes."""
    below = command.commands.values() if isinstance(command, click.Group) else ()
    flags = {flag: option for each in below for flag, option in _flags(each).items()}
    return flags | {
        flag.removeprefix("--"): parameter
        for parameter in command.params
        for flag in parameter.opts
        if flag.startswith("--") and flag != "--config"
    }


def location_of(ctx: click.Context, key: str) -> str | None:
    """Return ``file:line`` if the value in force for ``key`` comes from the configuration file."""
    place: str | None = ctx.meta.get("usher.locations", {}).get(key)
    return place
