"""Backward-compatible click option decorators, and the functions that read their values.

The ``*_from_flags`` functions, except those for certificates, remove their values from ``flags``.
"""

from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import Any, Final

import click
import structlog
from pydantic import ValidationError

from certs.renewal import Lifetimes
from cli._cluster.clients import AllNamespacesOptions, ClusterOptions
from cli._cluster.leases import LeaseHolderOptions, LeaseOptions
from cli._command_line.model import Options, OptionsT
from cli._command_line.options import PORT, CommandT, combine_options
from cli._command_line.values import Now
from cli._terminal.exits import InputError
from cli._terminal.logs import configure
from cli.certs.options import LifetimeOptions, SubjectNameOptions
from cli.certs.storage import StorageOptions, StoreLocation
from cli.nodes.rates import NodeEvictionRateOptions
from cli.validation._output.destinations import ReportOptions
from cli.validation._rbac.options import RbacOptions
from cli.validation.options import GuardOptions, Mutations, PolicyOptions
from cluster._connection.kubeconfig import Kubeconfig
from cluster.key import Key
from controller._add_ons.node_health.planning.zones import ZoneRateLimits
from rules.evaluate import Policy
from rules.mutate import MUTATIONS


class _MutationsAndNowOptions(Options):
    mutations: Mutations = tuple(MUTATIONS)
    now: Now = None


_RATES: Final = (
    "node_eviction_rate",
    "secondary_node_eviction_rate",
    "unhealthy_zone_threshold",
    "large_cluster_size_threshold",
)

cluster_options: Final = ClusterOptions.click_options("kubeconfig", "context")
namespace_options: Final = AllNamespacesOptions.click_options("namespace", "all_namespaces")
lease_options: Final = LeaseHolderOptions.click_options()
lease_option: Final = LeaseOptions.click_options()
policy_options: Final = PolicyOptions.click_options()
guards_option: Final = GuardOptions.click_options("guards")
now_option: Final = _MutationsAndNowOptions.click_options("now")
mutations_option: Final = _MutationsAndNowOptions.click_options("mutations")
node_rate_options: Final = NodeEvictionRateOptions.click_options(*_RATES)
rbac_options: Final = RbacOptions.click_options()
report_options: Final = ReportOptions.click_options()
name_options: Final = SubjectNameOptions.click_options()
lifetime_options: Final = LifetimeOptions.click_options()
cert_store_options: Final = StorageOptions.click_options(
    "kubeconfig", "context", "secret", "directory", "validating", "mutating"
)
lead_option: Final = NodeEvictionRateOptions.click_options("node_health_lead")


def namespace_option(text: str) -> Callable[[CommandT], CommandT]:
    return click.option("-n", "--namespace", metavar="NAMESPACE", help=text)


def options_from_flags(model: type[OptionsT], flags: dict[str, Any], *only: str) -> OptionsT:
    names = only or model.model_fields.keys() - Options.model_fields.keys()
    try:
        return model(**{name: flags.pop(name) for name in names if name in flags})
    except ValidationError as error:
        raise InputError(error.errors()[0]["msg"].removeprefix("Value error, ")) from None


def kubeconfig_from_flags(flags: dict[str, Any]) -> Kubeconfig | None:
    return options_from_flags(ClusterOptions, flags, "kubeconfig", "context").load_kubeconfig()


def namespace_from_flags(flags: dict[str, Any], kubeconfig: Kubeconfig | None) -> str:
    options = options_from_flags(AllNamespacesOptions, flags, "namespace", "all_namespaces")
    return options.resolve_namespace(kubeconfig)


def lease_key_from_flags(flags: dict[str, Any]) -> Key:
    return options_from_flags(LeaseHolderOptions, flags).lease_key()


def lease_keys_from_flags(flags: dict[str, Any]) -> tuple[Key, ...]:
    return options_from_flags(LeaseOptions, flags).leases()


def policy_from_flags(flags: dict[str, Any]) -> Policy:
    values = dict(options_from_flags(PolicyOptions, flags))
    return GuardOptions(guards=flags.get("guards", "on"), **values).policy()


def rate_limits_from_flags(flags: dict[str, Any]) -> ZoneRateLimits:
    return options_from_flags(NodeEvictionRateOptions, flags, *_RATES).limits()


def lead_time_from_flags(flags: dict[str, Any]) -> timedelta:
    return options_from_flags(NodeEvictionRateOptions, flags, "node_health_lead").node_health_lead


def subject_names_from_flags(flags: dict[str, Any], *, needed: bool = True) -> tuple[str, ...]:
    return options_from_flags(SubjectNameOptions, dict(flags)).subject_names(required=needed)


def cert_lifetimes_from_flags(flags: dict[str, Any]) -> Lifetimes:
    return options_from_flags(LifetimeOptions, dict(flags)).lifetimes()


def cert_store_from_flags(flags: dict[str, Any]) -> StoreLocation:
    return options_from_flags(StorageOptions, dict(flags)).store_location()


def health_options(hosts: Sequence[str], port: int | None) -> Callable[[CommandT], CommandT]:
    """Declare ``--health-bind`` and ``--health-port``. A ``port`` of None disables the server."""
    return combine_options(
        click.option(
            "--health-bind",
            multiple=True,
            default=hosts,
            metavar="ADDRESS",
            help="Address to serve health and metrics on; may be repeated.",
        ),
        click.option(
            "--health-port",
            type=PORT,
            default=port,
            help="Port of /livez, /readyz and /metrics, plain HTTP; 0 takes a free one."
            + ("" if port is not None else "  [default: not served]"),
        ),
    )


def configure_logs_from_flags(flags: dict[str, Any]) -> None:
    """Configure logging from the logging flags, and remove them from ``flags``."""
    configure(flags.pop("log_format"), flags.pop("log_level"))


def configure_quiet_logs(flags: Mapping[str, Any]) -> None:
    """Configure logging to show only errors unless debugging, to keep a progress table intact."""
    level = flags["log_level"]
    configure(flags["log_format"], level if level == "debug" else "error")


def logger(flags: Mapping[str, Any]) -> Any:
    configure_logs_from_flags(dict(flags))
    return structlog.get_logger()
