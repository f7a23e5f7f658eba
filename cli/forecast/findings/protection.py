"""Pods that are less protected than they declare."""

from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.coverage import is_covered
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.pods import PodForecast, has_finding
from cli.forecast.prediction.warnings import policy_name
from cli.forecast.preflight.surge_remedies import surges_by_policy
from cli.forecast.state import POD_WEBHOOKS, ClusterState
from cluster.installation.registration.webhooks import CLOSED_WEBHOOKS
from rules.model.api import MAX_POD_RESPONDERS
from rules.model.policies import SURGE_LABEL, SURGE_RESPONDER, AnyPolicy
from rules.policy.conditions.annotations import DO_NOT_DISRUPT, SAFE_TO_EVICT, holding_annotations
from rules.text.hazards import AT_A_SAFE_TIME, BEFORE_SURGE, RESTARTS
from rules.warnings.policy_status import validation_errors

_VALUES: Final = {
    DO_NOT_DISRUPT: ("false", "'true', or a duration in h, m or s, such as 24h"),
    SAFE_TO_EVICT: ("true", "'false' or 'on-completion'"),
}
"""For each annotation, the value that asks for no protection, and those that ask for it."""
_THEN_RESTART: Final = f", and then restart the pods {AT_A_SAFE_TIME}"
"""Usher adds a policy's responders only to new pods."""
FINDINGS: Final = Findings()


@FINDINGS.problem("excluded-namespace")
def _in_excluded_namespaces(forecast: Forecast) -> Iterator[Occurrence]:
    """The gate or the pod webhook skips the namespace of a protected pod.

    Drain tools then do not wait for the pod, or it does not get its policy's responders.

    Remedy: Change the `namespaceSelector` under the chart value `registration.gate` or
    `registration.pods`, or move the workload to another namespace (restarts the pods). Only new
    pods get a policy's responders. Usher always skips `kube-system`, `kube-node-lease` and its own
    namespace.
    """
    state = forecast.state
    for each in forecast.evictions:
        # A cluster policy may select every namespace, and never mean to hold system pods.
        has_own_policy = any(policy.metadata.namespace for policy in each.policies)
        is_protected = each.pod.responders or each.declared.wait.holds_now or has_own_policy
        if each.is_excluded and is_protected:
            webhook, values, restart = "the gate", "registration.gate", ""
        elif any(_unapplied_policies(each, state)) and not _gets_responders(each, state):
            webhook, values, restart = "the pod webhook", "registration.pods", _THEN_RESTART
        else:
            continue
        yield Occurrence(
            each.subject,
            f"is not protected as declared, because {webhook} excludes its namespace",
            f"change the chart value {values}.namespaceSelector (kube-system and Usher's namespace "
            f"are always excluded){restart}. Or move the workload to another namespace {RESTARTS}",
        )


def _gets_responders(each: PodForecast, state: ClusterState) -> bool:
    return state.is_called_for(POD_WEBHOOKS, each.pod.metadata.namespace)


def _unapplied_policies(
    each: PodForecast, state: ClusterState
) -> Iterator[tuple[AnyPolicy, list[str]]]:
    """Yield the policies whose responders the pod lacks, unless another finding says why."""
    is_unreadable = has_finding(each.declared, "unreadable-responders")
    if each.is_excluded or is_unreadable or not state.is_registered(POD_WEBHOOKS):
        return
    for policy in each.policies:
        missing = [r.name for r in policy.spec.responders if r.name not in each.pod.responders]
        if missing and not any(validation_errors(policy)):
            yield policy, missing


@FINDINGS.problem("missing-responders")
def _missing_responders(forecast: Forecast) -> Iterator[Occurrence]:
    """Running pods lack their policy's responders, which Usher adds only to new pods.

    Remedy: Fix any `replacement-denied` first. Then recreate the pods, for example with `kubectl
    rollout restart` (restarts the pods). If they are in a PodGroup or have too many responders,
    leave them out of the policy's responders instead.
    See docs/policies.md#register-your-own-responders.
    """
    for each in (each for each in forecast.evictions if _gets_responders(each, forecast.state)):
        for policy, missing in _unapplied_policies(each, forecast.state):
            pod, names = each.pod, ", ".join(missing)
            message = f"has pods without the responders of {policy_name(policy)} ({names})"
            if pod.spec.scheduling_group is not None or len(pod.responders) >= MAX_POD_RESPONDERS:
                message += ", because they are in a PodGroup or have too many responders"
                remedy = "leave these pods out of the policy's podSelector"
            else:
                message += ", because Usher adds responders only to new pods"
                remedy = (
                    f"recreate the pods {AT_A_SAFE_TIME}, such as with 'kubectl rollout restart'"
                )
            if pod.key in forecast.state.context.denied_replacements:
                remedy = f"fix replacement-denied first, and only then {remedy}"
            yield Occurrence(each.subject, message, remedy)


@FINDINGS.problem("ignored-annotation")
def _ignored_annotations(forecast: Forecast) -> Iterator[Occurrence]:
    """No policy honors a pod's do-not-disrupt or safe-to-evict annotation.

    Drains and node upgrades therefore evict the pod despite the annotation.

    Remedy: Select the pod with a policy that sets `whileAnnotated`. If an autoscaler may evict the
    pod too, you can remove the annotation instead.
    See docs/policies.md#annotated-pods.
    """
    context = forecast.state.context
    if context.has_hidden_policies:
        return
    for each in forecast.gated:
        if any(policy.spec.wait and policy.spec.wait.while_annotated for policy in each.policies):
            continue
        pod = each.pod
        found = holding_annotations(pod.metadata.annotations, pod.status.start_time, context.now)
        if names := [annotation for annotation, _ in found]:
            yield Occurrence(
                each.subject,
                f"is annotated {' and '.join(names)}, which drains and node upgrades ignore",
                "select it with a ResponderPolicy that sets wait.whileAnnotated to true. Or, if "
                "even autoscalers may evict the pod, remove the annotation",
            )


@FINDINGS.problem("invalid-annotation")
def _invalid_annotations(forecast: Forecast) -> Iterator[Occurrence]:
    """The value of a do-not-disrupt or safe-to-evict annotation protects nothing.

    Remedy: Set `do-not-disrupt` to `true` or to a duration such as `24h`. Set `safe-to-evict` to
    `false` or `on-completion`. Annotate the running pods now, and correct the pod template later
    (restarts the pods).
    See docs/policies.md#annotated-pods.
    """
    now = forecast.state.context.now
    for each in forecast.gated:
        for key, (harmless, valid) in _VALUES.items():
            value = each.pod.metadata.annotations.get(key, harmless)
            if value.lower() != harmless and not any(holding_annotations({key: value}, None, now)):
                message = f"is annotated {key}={value}, a value that protects nothing"
                remedy = (
                    f"set it to {valid}. Annotate the running pods now, and correct the pod "
                    f"template later {RESTARTS}"
                )
                yield Occurrence(each.subject, message, remedy)


@FINDINGS.problem("surge-off")
def _disabled_surge(forecast: Forecast) -> Iterator[Occurrence]:
    """A pod has surge's label or responder, but surge is off, so it gets no replacement.

    Remedy: First opt out the workloads that must never run twice, then set the chart values
    `surge.enabled=true` and `registration.pods.policies=true`. A pod with the label gets the
    responder only when it is recreated (restarts the pods).
    See docs/surge.md#enable-surge.
    """
    remedy = (
        f"{BEFORE_SURGE} set Usher's chart values surge.enabled=true and "
        "registration.pods.policies=true"
    )
    for each in forecast.gated:
        if _lacks_surge(each, forecast.state):
            pod, context = each.pod, forecast.state.context
            can_surge = SURGE_RESPONDER in pod.responders or surges_by_policy(pod, context)
            restart = "" if can_surge else _THEN_RESTART
            yield Occurrence(each.subject, "asks for surge, which is off", remedy + restart)


def _lacks_surge(each: PodForecast, state: ClusterState) -> bool:
    pod = each.pod
    has_label = pod.metadata.labels.get(SURGE_LABEL) == "true"
    if not (state.is_installed and state.context.settings.has_surge):
        return has_label or SURGE_RESPONDER in pod.responders
    # Without the pod webhook, the chart creates no policy for the label.
    is_registered = state.is_registered(POD_WEBHOOKS) or any(
        p.spec.responders for p in each.policies
    )
    return has_label and not (is_registered or each.has_surge or SURGE_RESPONDER in pod.responders)


@FINDINGS.note("not-fail-closed")
def _not_fail_closed(forecast: Forecast) -> Iterator[Occurrence]:
    """A protected pod can be evicted while Usher is down, despite `failClosed`.

    Remedy: Label its namespace `usher.dev/fail-closed=true`. While Usher is down, that blocks every
    eviction in the namespace.
    See docs/outages.md#fail-closed.
    """
    state = forecast.state
    is_registered = any(each.name in CLOSED_WEBHOOKS for each in state.webhooks or ())
    if not is_registered or state.does_gate_fail_closed:
        return
    remedy = (
        "if every eviction in its namespace may fail while Usher is down, "
        "label its namespace usher.dev/fail-closed=true"
    )
    for each in forecast.gated:
        is_protected = each.pod.responders or each.declared.wait.limit
        namespace = each.pod.metadata.namespace
        is_kept = is_covered(namespace, state) or state.is_called_for(
            CLOSED_WEBHOOKS, namespace, has_responders=bool(each.pod.responders)
        )
        if is_protected and not is_kept:
            message = "is not selected by failClosed, so it is evicted while Usher is down"
            yield Occurrence(each.subject, message, remedy)


@FINDINGS.problem("hold-not-stored", explains_hang=True)
def _unstored_holds(forecast: Forecast) -> Iterator[Occurrence]:
    """Usher cannot store EvictionHolds, so a policy's `atMost` never runs out.

    Their CRD is missing, or a ResourceQuota admits no more of them.

    Remedy: Apply the chart with `crds.enabled=true`, or raise the quota's
    `count/evictionholds.usher.dev`.
    """
    for each in forecast.evictions:
        if fault := each.storage_fault:
            message = f"would be held without a limit, because {fault.cause}"
            yield Occurrence(each.subject, message, fault.remedy)
