"""Options that tell the offline commands how Usher is installed."""

from dataclasses import replace
from datetime import timedelta
from typing import Annotated, Literal

from cli.command_line.durations import Duration
from cli.command_line.model import Option
from cli.command_line.policy_options import PolicyOptions
from rules.evaluate import Policy
from rules.rule_parts.installation import Installation


class InstallationOptions(PolicyOptions):
    """These flags have the names of the webhook's. Unlike its defaults, theirs cause no warning."""

    gate: Annotated[
        Literal["hold", "warn", "off"],
        Option("The gate's mode in the cluster. Unless it holds, a policy's wait gets a warning."),
    ] = "hold"
    gate_exclude_namespace: Annotated[
        tuple[str, ...],
        Option(
            "A namespace that the cluster's gate excludes. A policy for it gets a warning. May be "
            "repeated.",
            metavar="NAMESPACE",
        ),
    ] = ()
    wait_limit: Annotated[
        timedelta | None,
        Option(
            "The cluster's limit for a policy's wait.atMost. A longer one gets a warning.",
            type=Duration(most="365d"),
        ),
    ] = None
    wait_probes: Annotated[
        bool, Option("Whether the cluster calls wait.until.httpGet. If not, that gets a warning.")
    ] = True
    pod_policies: Annotated[
        bool,
        Option(
            "Whether policies add responders to pods in the cluster. If not, new responders in a "
            "policy are an error."
        ),
    ] = True

    def policy(self) -> Policy:
        installation = Installation(
            pod_policies=self.pod_policies,
            gate=self.gate,
            excluded_namespaces=self.gate_exclude_namespace,
            wait_limit=self.wait_limit,
            probes=self.wait_probes,
        )
        return replace(super().policy(), installation=installation)
