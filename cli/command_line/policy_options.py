"""Options that configure guards and mutations."""

import re
from typing import Annotated, Final, Literal, TypeAlias

import click
from pydantic import AfterValidator, Field

from cli.command_line.model import Option, Options
from cli.command_line.responder_tables import parse_allowed_responder, parse_grant
from cli.terminal.suggestions import did_you_mean
from rules.catalog import GUARDS, RULES
from rules.evaluate import EnforcementPolicy
from rules.mutate import MUTATIONS
from rules.rule import DEFAULT_RESPONSE_BUDGET, Enforcement
from rules.rule_parts.grants import Grants
from rules.text.formats import SHORT_NAME_HELP, is_dns_label

_ALL_USERS: Final = frozenset({"system:authenticated", "system:unauthenticated"})


def _complete_guard_name(_: click.Context, __: click.Parameter, incomplete: str) -> list[str]:
    return [setting for guard in GUARDS if (setting := f"{guard}=").startswith(incomplete)]


def _check_enforce_flag(setting: str) -> str:
    name, _, mode = setting.partition("=")
    if name in RULES and name not in GUARDS:
        raise ValueError(f"'{name}' is Kubernetes' own rule and always denies; name a guard")
    if name not in GUARDS:
        raise ValueError(f"no guard '{name}'{did_you_mean(name, GUARDS)}")
    if mode not in tuple(Enforcement):
        raise ValueError(f"{setting}: mode must be one of {', '.join(Enforcement)}")
    return setting


def _check_enforce_in_flag(setting: str) -> str:
    namespace, slash, enforcement = setting.rpartition("/")
    if not slash:
        raise ValueError(f"'{setting}' must be like team-a/responder-identity=warn")
    if not is_dns_label(namespace):
        raise ValueError(f"the namespace '{namespace}' {SHORT_NAME_HELP}")
    try:
        _check_enforce_flag(enforcement)
    except ValueError as error:
        raise ValueError(f"namespace {namespace}: {error}") from None
    return setting


def _check_allowed_responder(entry: str) -> str:
    parse_allowed_responder(entry)
    return entry


def _check_grant(entry: str) -> str:
    parse_grant(entry)
    return entry


def _check_break_glass_group(group: str) -> str:
    if group in _ALL_USERS:
        raise ValueError(f"{group} would exempt every user; use your own group or --audit-only")
    return group


class PolicyOptions(Options):
    enforce: Annotated[
        tuple[Annotated[str, AfterValidator(_check_enforce_flag)], ...],
        Option(
            "Set a guard to deny, warn, audit or off. May be repeated; a map in the configuration "
            "file. 'usher explain' lists the guards and their defaults.",
            metavar="GUARD=MODE",
            shell_complete=_complete_guard_name,
        ),
    ] = ()
    enforce_in: Annotated[
        tuple[Annotated[str, AfterValidator(_check_enforce_in_flag)], ...],
        Option(
            "Set a guard's mode in one namespace, where it overrides --enforce. May be repeated; "
            "a map of namespaces in the configuration file.",
            metavar="NAMESPACE/GUARD=MODE",
        ),
    ] = ()
    audit_only: Annotated[
        bool,
        Option(
            "Admit everything, even invalid objects. The webhook only records denials in logs, "
            "metrics and audit annotations; validate and audit report them as notes. Unlike this "
            "flag, the chart's audit=true denies invalid objects."
        ),
    ] = False
    response_budget: Annotated[
        int,
        Field(ge=0),
        Option("How many unresponsive responders (20 minutes each) may delay a pod's eviction."),
    ] = DEFAULT_RESPONSE_BUDGET
    allowed_responders: Annotated[
        tuple[Annotated[str, AfterValidator(_check_allowed_responder)], ...],
        Option(
            "Allow a responder's name, DOMAIN/* or * at these priorities; the guard "
            "allowed-responders reports all others. May be repeated; a map in the configuration "
            "file. By default, every responder is allowed.",
            metavar="NAME=MIN-MAX",
        ),
    ] = ()
    responder_grants: Annotated[
        tuple[Annotated[str, AfterValidator(_check_grant)], ...],
        Option(
            "Allow more than --allowed-responders in some namespaces. The object has the keys "
            "namespaces and responders, and optionally podLabels and until. May be repeated; a "
            "map of objects in the configuration file.",
            metavar="NAME=JSON",
        ),
    ] = ()
    controllers: Annotated[
        tuple[str, ...],
        Option(
            "Treat this user as an eviction controller, besides Kubernetes' own. May be repeated.",
            metavar="USER",
        ),
    ] = ()
    break_glass: Annotated[
        tuple[Annotated[str, AfterValidator(_check_break_glass_group)], ...],
        Option(
            "Let this group bypass guards. Its writes are audited. May be repeated.",
            metavar="GROUP",
        ),
    ] = ()

    def policy(self) -> EnforcementPolicy:
        return EnforcementPolicy(
            self._enforcement(),
            audit_only=self.audit_only,
            response_budget=self.response_budget,
            controllers=frozenset(self.controllers),
            break_glass=frozenset(self.break_glass),
            namespace_enforcement=self._namespace_enforcement(),
            allowed_responders=dict(map(parse_allowed_responder, self.allowed_responders)),
            responder_grants=Grants(map(parse_grant, self.responder_grants)),
        )

    def _enforcement(self) -> dict[str, Enforcement]:
        pairs = (setting.split("=") for setting in self.enforce)
        return {name: Enforcement(mode) for name, mode in pairs}

    def _namespace_enforcement(self) -> dict[str, dict[str, Enforcement]]:
        by_guard: dict[str, dict[str, Enforcement]] = {}
        for setting in self.enforce_in:
            namespace, guard, mode = re.split("[/=]", setting)
            by_guard.setdefault(guard, {})[namespace] = Enforcement(mode)
        return by_guard


class GuardOptions(PolicyOptions):
    """Adds ``--guards``, for offline commands. ``--enforce`` overrides it per guard."""

    guards: Annotated[
        Literal["on", "off"],
        Option("off applies only the built-in rules, like an API server that serves the API."),
    ] = "on"

    def _enforcement(self) -> dict[str, Enforcement]:
        disabled = dict.fromkeys(GUARDS if self.guards == "off" else (), Enforcement.OFF)
        return disabled | super()._enforcement()


Mutations: TypeAlias = Annotated[
    tuple[str, ...],
    Option(
        "Mutation that /mutate may apply, even with --audit-only. May be repeated.",
        type=click.Choice(list(MUTATIONS)),
        metavar="MUTATION",
    ),
]
