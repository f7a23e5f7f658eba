"""Predict which replacements Usher's pod webhook would deny."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import msgspec

from cli.forecast.preflight.check import DeniedReplacement, PreflightContext
from cli.forecast.preflight.templates import Replacement, Templates
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, Webhook
from drain.disruption.selector_index import SelectorIndex
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.admission.prediction import STRICTEST, NewPod, PodDenial, predict_denial
from rules.admission.responders import responders_of
from rules.evaluate import EnforcementPolicy
from rules.model import api
from rules.model.policies import AnyPolicy, policy_selects_pod
from rules.policy.validation import is_invalid_policy
from rules.rule_parts.installation import Installation
from rules.rule_parts.mutation import ApiMode

_CHART_CONDITION: Final = "declares-responders"
"""It matches every new pod that a rule can deny."""
ONLY_RULES: Final = EnforcementPolicy(installation=Installation())
"""Stands for unknown settings. By default, no guard denies a pod."""
UNKNOWN_SETTINGS: Final = (
    f"the annotation {ADMISSION_SETTINGS} of Usher's webhook configuration is missing, invalid, "
    "or differs from the webhook's flags"
)


class Candidate(NamedTuple):
    """A replacement that the webhook denies with some settings."""

    evicted: Pod
    new: NewPod
    doubt: str


def gets_replacement(pod: Pod) -> bool:
    """Whether a drain evicts the pod, and a controller then creates another."""
    return pod.is_active and pod.controller is not None and not pod.stays_on_node


def find_candidates(
    pods: Iterable[Pod],
    templates: Templates,
    webhooks: Sequence[Webhook],
    context: PreflightContext,
) -> Iterator[Candidate]:
    """Yield the replacements that one of the pod ``webhooks`` would see, and might deny."""
    policies = valid_policies(context)
    may_deny = _once_for_replicas(lambda new: webhooks_that_may_deny(new, webhooks, context))
    for pod in pods:
        replacement = templates.replacement_of(pod)
        new = with_lookups(replacement.pod, pod.metadata.namespace, policies, context)
        if called := may_deny(new):
            yield Candidate(pod, new, _doubt(replacement, called))


def _once_for_replicas[ResultT](judge: Callable[[NewPod], ResultT]) -> Callable[[NewPod], ResultT]:
    """Share a result among the pods that differ only in their identity, which no rule reads."""
    results: dict[bytes, ResultT] = {}

    def judge_once(new: NewPod) -> ResultT:
        meta = new.pod.metadata
        judged = meta.namespace, meta.labels, meta.annotations, meta.owner_references, new.pod.spec
        key = msgspec.json.encode(judged)
        if key not in results:
            results[key] = judge(new)
        return results[key]

    return judge_once


def valid_policies(context: PreflightContext) -> SelectorIndex[AnyPolicy]:
    return SelectorIndex(
        (each.metadata.namespace, each.spec.pod_selector, each)
        for each in context.policies or ()
        if not is_invalid_policy(each)
    )


def with_lookups(
    pod: api.Pod, namespace: str, policies: SelectorIndex[AnyPolicy], context: PreflightContext
) -> NewPod:
    return NewPod(
        pod,
        policies.candidates(namespace, pod.metadata.labels),
        context.labels_of(namespace),
        is_native=context.mode is ApiMode.NATIVE,
    )


def webhooks_that_may_deny(
    new: NewPod, webhooks: Iterable[Webhook], context: PreflightContext
) -> list[Webhook]:
    """Return those that select the pod, unless every installation admits it."""
    labels = new.pod.metadata.labels
    called = [each for each in webhooks if each.selects(labels, new.namespace_labels)]
    return called if called and predict_denial(new, STRICTEST, context.now) else []


def _doubt(replacement: Replacement, called: Iterable[Webhook]) -> str:
    if all(map(_has_custom_conditions, called)):
        return "unless the pod webhook's matchConditions exclude it"
    return replacement.doubt


def _has_custom_conditions(webhook: Webhook) -> bool:
    return any(each.name != _CHART_CONDITION for each in webhook.match_conditions)


def find_denials(
    candidates: Iterable[Candidate], admission: EnforcementPolicy | None, context: PreflightContext
) -> dict[Key, DeniedReplacement]:
    """Without the webhook's settings, find only the violations of rules, which are not guards."""
    found, settings = {}, admission or ONLY_RULES
    predict = _once_for_replicas(lambda new: predict_denial(new, settings, context.now))
    for each in candidates:
        if denial := predict(each.new):
            doubt = each.doubt if admission else "unless its webhook runs with --audit-only"
            is_job = each.evicted.workload.startswith("Job/")
            problem = _describe(denial, doubt)
            remedy = denial.remedy(each.evicted.key.namespace, is_job=is_job)
            found[each.evicted.key] = DeniedReplacement(problem, remedy, is_certain=not doubt)
    return found


def find_unchecked(candidates: Iterable[Candidate]) -> frozenset[Key]:
    """Return the pods to report if the settings are unknown. A policy's ``wait`` is not enough."""
    return frozenset(each.evicted.key for each in candidates if has_responders(each.new))


def has_responders(new: NewPod) -> bool:
    labels = new.pod.metadata.labels
    policies = (p for p in new.policies if policy_selects_pod(p, labels, new.namespace_labels))
    return bool(responders_of(new.pod)) or any(each.spec.responders for each in policies)


def _describe(denial: PodDenial, doubt: str) -> str:
    outcome = "may stay down" if doubt else "would stay down"
    cause = " ".join(filter(None, ("Usher denies its replacement", doubt)))
    return f"{outcome}, because {cause} {denial.cause}"


def find_gate_denials(
    copies: Iterable[Candidate], admission: EnforcementPolicy | None, context: PreflightContext
) -> dict[Key, str]:
    """Return why the gate holds pods. It reads no template, and judges ``copies`` of the pods."""
    if admission is None:
        return {}
    predict = _once_for_replicas(lambda new: predict_denial(new, admission, context.now))
    denials = {each.evicted.key: predict(each.new) for each in copies}
    return {key: denial.cause for key, denial in denials.items() if denial}


def with_denied_surges(context: PreflightContext, pods: Iterable[Pod]) -> PreflightContext:
    """Surge cannot start a replacement that the webhook denies."""
    denials = context.denied_replacements
    obstacles = {
        pod.workload_key: "Usher denies its replacement"
        for pod in pods
        if pod.key in denials and denials[pod.key].is_certain
    }
    return replace(context, surge_obstacles={**context.surge_obstacles, **obstacles})
