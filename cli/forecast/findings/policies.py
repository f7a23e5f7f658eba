"""Policies and pods that will not do what they say."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from cli.forecast.finding import REMEDY_LABEL, Finding, Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.warnings import policy_name
from drain.hold.conditions import policy_waits
from rules.text.hazards import AT_A_SAFE_TIME, RESTARTS
from rules.warnings.policy_status import validation_errors

_WARNINGS: Final = {
    "empty-field": (
        "A field of a policy is false or empty, so the policy may hold more pods than intended.",
        "Give the field a value, or remove it. To select everything, write the selector as `{}`.",
    ),
    "missing-unit": (
        "A duration has no unit, so it counts as seconds.",
        "Add a unit, as in `30s`, `30m` or `30h`.",
    ),
    "nothing-to-do": (
        "A policy has neither `wait` nor `responders`.",
        "Set one of them, or delete the policy.",
    ),
    "pod-webhook-off": (
        "The webhook that adds a policy's responders to pods is off.",
        f"Set the chart value `registration.pods.policies=true`, and recreate the pods {RESTARTS}.",
    ),
    "probes-off": (
        "A policy has `until.httpGet`, but that is off, so its pods stay until `atMost`.",
        "Read docs/security.md#http-requests-to-pods, and set `controller.waitProbes=true`.",
    ),
    "surge-not-last": (
        "Surge removes the pod before another responder gets its turn.",
        f"Give surge the lowest priority, in the policy or in the pod template {RESTARTS}.",
    ),
    "unknown-responder": (
        "The name of a built-in responder is misspelled, so evictions wait until it times out.",
        f"Correct the name in the policy or the pod template, and recreate the pods {RESTARTS}.",
    ),
    "wait-above-limit": (
        "A policy's `atMost` exceeds `controller.waitLimit`, which applies instead.",
        "Lower `atMost`, or raise that chart value.",
    ),
    "wait-shorter-than-gap": (
        "A policy's `atMost` can run out between two windows, so pods can go outside a window.",
        "Raise `atMost`, or add a window.",
    ),
    "invalid-label": (
        "The label `usher.dev/surge` is neither `true` nor `false`, so it has no effect.",
        f"Set it to one of those two strings in the pod template {RESTARTS}.",
    ),
}
"""The reasons in rules/warnings/policies.py that are problems, with meaning and remedy."""
FINDINGS: Final = Findings()


def _warnings(name: str, forecast: Forecast) -> Iterator[Occurrence]:
    for subject, own_name, warning in forecast.warnings:
        if own_name == name:
            is_sentence = warning.consequence.startswith("Usher ")
            field = f"has a mistake in {warning.field}:" if is_sentence else f"({warning.field})"
            remedy = warning.remedy
            if name == "pod-webhook-off":  # the webhook changes only new pods
                remedy += f", and then restart the policy's pods {AT_A_SAFE_TIME}"
            yield Occurrence(subject, f"{field} {warning.consequence}", remedy)


@FINDINGS.problem("invalid-policy")
def _invalid_policies(forecast: Forecast) -> Iterator[Occurrence]:
    """An invalid policy was stored while the webhook was unavailable.

    An invalid `wait` holds every selected pod up to `controller.waitLimit`. With another invalid
    field, the policy adds no responders, and may select other pods than intended.

    Remedy: Correct the field that the report names.
    """
    for policy in forecast.state.context.policies or ():
        if not (error := next(validation_errors(policy), None)):
            continue
        if any(wait.error for wait in policy_waits([policy])):
            effect = "it holds every selected pod up to controller.waitLimit"
        else:
            effect = "it adds no responders, and may select other pods than intended"
        message = f"is invalid, so {effect}: {error}"
        yield Occurrence(policy_name(policy), message, "correct that field")


FINDINGS.extend(
    Finding(name, f"{meaning}\n\n{REMEDY_LABEL} {remedy}", find=partial(_warnings, name))
    for name, (meaning, remedy) in _WARNINGS.items()
)


@FINDINGS.note("single-replicas-unprotected")
def _unprotected_single_replicas(forecast: Forecast) -> Iterator[Occurrence]:
    """`keepAvailable` cannot use surge, so Deployments with one replica go down.

    Surge is off, or Kubernetes' own eviction controller runs.

    Remedy: First opt out the workloads that must never run twice, then set the chart value
    `surge.enabled=true`. Beside Kubernetes' own controller, if a Deployment can run twice, give it
    a second replica, or add the surge responder to its pod template (restarts the pods).
    See docs/surge.md#enable-surge.
    """
    for name in ("surge-off", "upstream-controller"):
        yield from _warnings(name, forecast)
