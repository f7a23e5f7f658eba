"""The settings about responder policies that ``usher serve`` and ``usher controller`` share."""

from dataclasses import replace
from typing import Annotated

from cli.command_line.installation_options import FeatureOptions
from cli.command_line.model import Option
from rules.rule_parts.installation import WITHOUT_CHART, Installation


class ResponderPolicyOptions(FeatureOptions):
    gate_exclude_namespace: Annotated[
        tuple[str, ...],
        Option(
            "The gate admits all evictions in this namespace. May be repeated. The webhook and "
            "the controller need the same values.",
            metavar="NAMESPACE",
        ),
    ] = WITHOUT_CHART.excluded_namespaces
    reclaim_taint: Annotated[
        tuple[str, ...],
        Option(
            "No policy holds the pods of a node with this taint, as it is about to be reclaimed. "
            "May be repeated. The webhook and the controller need the same values.",
            metavar="KEY",
        ),
    ] = WITHOUT_CHART.reclaim_taints
    pod_policies: Annotated[
        bool,
        Option(
            "Whether /mutate is registered for pods. If not, the webhook denies new responders in "
            "a policy, and stored policies with responders get a status condition."
        ),
    ] = WITHOUT_CHART.pod_policies

    def installation(self, gate: str) -> Installation:
        return replace(super().installation(gate), reclaim_taints=self.reclaim_taint)
