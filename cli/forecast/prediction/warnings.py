"""Collect the warnings that the webhook gives when a policy or a pod is applied. No I/O."""

import dataclasses
import re
from collections.abc import Iterable, Iterator
from datetime import timedelta
from typing import NamedTuple

from msgspec.structs import replace

from cli.forecast.prediction.pods import PodForecast
from cli.forecast.state import POD_WEBHOOKS, ClusterState
from rules.field import Path
from rules.model.policies import AnyPolicy
from rules.text.hazards import RESTARTS
from rules.warnings.policies import (
    FieldWarning,
    pod_warnings,
    policy_warnings,
    responder_warnings,
)
from rules.warnings.policy_status import validation_errors


class SubjectWarning(NamedTuple):
    subject: str
    name: str
    """The warning's reason, spelled as the name of a finding."""
    warning: FieldWarning


def find_warnings(state: ClusterState, pods: Iterable[PodForecast]) -> Iterator[SubjectWarning]:
    for subject, warning in (*_of_policies(state), *_of_pods(pods)):
        name = re.sub(r"(?<=.)(?=[A-Z])", "-", warning.reason).lower()
        yield SubjectWarning(subject, name, warning)


def policy_name(policy: AnyPolicy) -> str:
    parts = (policy.metadata.namespace, type(policy).__name__, policy.metadata.name)
    return "/".join(filter(None, parts))


def _of_policies(state: ClusterState) -> Iterator[tuple[str, FieldWarning]]:
    """The gate's mode and its excluded namespaces are left out, because findings cover them."""
    settings = state.context.settings
    installation = dataclasses.replace(
        settings.installation,
        pod_policies=state.is_registered(POD_WEBHOOKS),
        excluded_namespaces=(),
        wait_limit=settings.installation.wait_limit if state.leadership else timedelta.max,
        has_upstream_controller=settings.is_standing_down,
    )
    for policy in state.context.policies or ():
        if not any(validation_errors(policy)):
            empty_fields = state.empty_fields.get(policy.metadata.uid, ())
            for warning in policy_warnings(policy, installation, empty_fields):
                yield policy_name(policy), warning


def _of_pods(pods: Iterable[PodForecast]) -> Iterator[tuple[str, FieldWarning]]:
    """A mistake that a pod has from its policy is reported only for the policy."""
    for each in (each for each in pods if not each.is_excluded):
        inherited = {
            warning.reason
            for policy in each.policies
            for warning in responder_warnings(policy.spec.responders, Path())
        }
        for warning in pod_warnings(each.pod, Path()):
            if warning.reason not in inherited:
                end = "" if warning.remedy.endswith("?") else "."
                remedy = f"{warning.remedy}{end} Make the change in the pod template {RESTARTS}"
                yield each.subject, replace(warning, remedy=remedy)
