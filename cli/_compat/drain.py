"""Drain functions that are kept only for backward compatibility."""

from dataclasses import replace
from typing import Any, Final

from cli._compat.options import options_from_flags
from cli._forecast.reading.targets import Targets
from cli.drain.options import DrainSettings, SharedDrainOptions
from cli.drain.spec import DrainSpec
from cli.drain.withdrawal import withdraw_requests
from cluster.client import Cluster

drain_options: Final = SharedDrainOptions.click_options()


def drain_settings_from_flags(flags: dict[str, Any]) -> DrainSettings:
    settings = options_from_flags(SharedDrainOptions, flags).settings()
    return replace(settings, pod_selector=flags.pop("pod_selector", None) or "")


async def withdraw_drain(cluster: Cluster, targets: Targets, namespace: str) -> int:
    return (await withdraw_requests(cluster, DrainSpec(*targets), namespace)).count
