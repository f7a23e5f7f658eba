"""The options that say how Usher is installed. They are the keys of the chart's settings file."""

from dataclasses import replace
from datetime import timedelta
from typing import Annotated, Final, Literal

from cli.command_line.durations import Duration
from cli.command_line.model import Option, Options
from cli.command_line.policy_options import PolicyOptions
from rules.evaluate import EnforcementPolicy
from rules.rule_parts.installation import Installation

_CHART: Final = Installation()
_ASSUMABLE: Final = frozenset(
    {"gate_exclude_namespace", "pod_policies", "response_budget", "wait_limit", "wait_probes"}
)
"""The settings whose default can cause a finding."""


class FeatureOptions(Options):
    """The features and limits, which the servers share with the commands."""

    gate_exclude_namespace: Annotated[
        tuple[str, ...],
        Option(
            "A namespace that the cluster's gate excludes. A policy for it gets a warning. May be "
            "repeated.",
            metavar="NAMESPACE",
        ),
    ] = _CHART.excluded_namespaces
    wait_limit: Annotated[
        timedelta,
        Option(
            "The cluster's upper limit for a policy's wait.atMost. With 0, policies hold no pod. "
            "The webhook and the controller need the same value.",
            type=Duration(most="365d"),
        ),
    ] = _CHART.wait_limit
    wait_probes: Annotated[
        bool,
        Option(
            "Whether the controller calls pods for a policy's wait.until.httpGet. The webhook and "
            "the controller need the same value.",
            "--wait-probes/--no-wait-probes",
        ),
    ] = _CHART.probes
    pod_policies: Annotated[
        bool,
        Option(
            "Whether policies add responders to pods in the cluster. If not, new responders in a "
            "policy are an error.",
            "--pod-policies/--no-pod-policies",
        ),
    ] = _CHART.pod_policies
    surge: Annotated[
        bool | None,
        Option(
            "Whether the controller runs surge. If not, a policy with keepAvailable gets a "
            "warning. Without either flag, it gets none.  [default: unknown]",
            "--surge/--no-surge",
            default=None,
        ),
    ] = _CHART.surge

    def installation(self, gate: str) -> Installation:
        return Installation(
            pod_policies=self.pod_policies,
            gate=gate,
            excluded_namespaces=self.gate_exclude_namespace,
            wait_limit=self.wait_limit,
            probes=self.wait_probes,
            surge=self.surge,
        )


class InstallationOptions(FeatureOptions, PolicyOptions):
    """All that a command must know to judge as the webhook does."""

    gate: Annotated[
        Literal["hold", "warn", "off"],
        Option("The gate's mode in the cluster. Unless it holds, a policy's wait gets a warning."),
    ] = "hold"

    def policy(self) -> EnforcementPolicy:
        assumed = _ASSUMABLE - self.model_fields_set
        installation = replace(self.installation(self.gate), assumed=assumed)
        return replace(super().policy(), installation=installation)
