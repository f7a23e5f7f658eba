"""The settings about responder policies that ``usher serve`` and ``usher controller`` share."""

from datetime import timedelta
from typing import Annotated

from cli.command_line.durations import Duration
from cli.command_line.model import Option, Options
from drain.hold.limits import DEFAULT_WAIT_LIMIT
from drain.hold.node import RECLAIM_TAINTS
from rules.rule_parts.installation import Installation


class ResponderPolicyOptions(Options):
    wait_limit: Annotated[
        timedelta,
        Option(
            "Upper limit for a policy's wait.atMost. With 0, policies hold no pod. Give the "
            "webhook and the controller the same value.",
            type=Duration(most="365d"),
        ),
    ] = DEFAULT_WAIT_LIMIT
    wait_probes: Annotated[
        bool,
        Option(
            "Let the controller call pods for a policy's wait.until.httpGet. Give the webhook and "
            "the controller the same value.",
            "--wait-probes/--no-wait-probes",
        ),
    ] = False
    reclaim_taint: Annotated[
        tuple[str, ...],
        Option(
            "No policy holds the pods of a node with this taint, as it is about to be reclaimed. "
            "May be repeated. Give the webhook and the controller the same values.",
            metavar="KEY",
        ),
    ] = RECLAIM_TAINTS
    pod_policies: Annotated[
        bool,
        Option(
            "Whether /mutate is registered for pods. If not, the webhook denies new responders in "
            "a policy, and stored policies with responders get a status condition."
        ),
    ] = True

    def installation(self, gate: str, excluded_namespaces: tuple[str, ...]) -> Installation:
        return Installation(
            pod_policies=self.pod_policies,
            gate=gate,
            excluded_namespaces=excluded_namespaces,
            wait_limit=self.wait_limit,
            probes=self.wait_probes,
        )
