"""Tell which flags take a map in the configuration file, by the form of their values."""

import click


def takes_map(option: click.Option) -> bool:
    """Whether its values are like ``KEY=VALUE``."""
    return option.multiple and "=" in (option.metavar or "")


def takes_nested_map(option: click.Option) -> bool:
    """Whether its values are like ``OUTER/KEY=VALUE``."""
    return takes_map(option) and "/" in (option.metavar or "")
