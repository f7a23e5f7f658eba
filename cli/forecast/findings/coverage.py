"""Whether the admission policies on evictions protect pods while Usher is down, and only then."""

from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.findings.installation import unless_registration_is_broken
from cli.forecast.prediction.coverage import is_covered, is_covered_without_label
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.platforms import TALOS
from cluster.installation.registration.faults import Cause
from cluster.installation.registration.probe import Probe
from cluster.installation.registration.webhooks import CLOSED_WEBHOOKS
from rules.policy.coverage import FAIL_CLOSED_LABEL, is_lifted

_OPTED_OUT: Final = "namespace-opted-out"
FINDINGS: Final = Findings()


def _policy_faults(forecast: Forecast, cause: Cause) -> Iterator[Occurrence]:
    state = forecast.state
    for subject, fault in state.policy_faults.items():
        if fault.cause is cause:
            remedy = unless_registration_is_broken(fault.remedy, state)
            yield Occurrence(subject, fault.message, remedy)


@FINDINGS.problem("outage-policy-missing")
def _missing_policies(forecast: Forecast) -> Iterator[Occurrence]:
    """An admission policy that should protect pods while Usher is down is not in effect.

    The policy or its binding is missing, or does not deny.

    Remedy: Apply Usher's manifests again.
    See docs/outages.md.
    """
    return _policy_faults(forecast, Cause.POLICY_MISSING)


@FINDINGS.problem("outage-policy-left-over")
def _leftover_policies(forecast: Forecast) -> Iterator[Occurrence]:
    """An admission policy can deny evictions, although the gate does not hold pods.

    Or the chart has turned the policy off, and its binding still denies.

    Remedy: Delete the policy's binding, and then apply Usher's manifests again.
    See docs/outages.md#if-usher-is-healthy.
    """
    return _policy_faults(forecast, Cause.POLICY_LEFT_OVER)


@FINDINGS.problem("outage-policy-too-wide")
def _wide_policies(forecast: Forecast) -> Iterator[Occurrence]:
    """An admission policy matches evictions that the gate does not get, and can deny them for good.

    The selectors, rules or match conditions of the gate's mutating webhooks were edited.

    Remedy: Undo that edit. To exclude evictions, set the chart value
    `registration.gate.namespaceSelector` or `registration.gate.matchConditions` instead.
    See docs/outages.md#if-usher-is-healthy.
    """
    return _policy_faults(forecast, Cause.POLICY_TOO_WIDE)


@FINDINGS.problem(_OPTED_OUT)
def _opted_out_namespaces(forecast: Forecast) -> Iterator[Occurrence]:
    """A namespace still has the label `usher.dev/fail-closed=false`, although Usher answers.

    In the next outage, a drain evicts its pods without their policies and responders.

    Remedy: Remove the label. If it is meant to stay, pass
    `--ignore namespace-opted-out=Namespace/NAME`.
    See docs/outages.md#a-label-that-stays.
    """
    state = forecast.state
    if not (state.gate.probe is Probe.ANSWERED and state.does_gate_hold):
        return
    may_have_failed_closed = state.is_registered(CLOSED_WEBHOOKS)
    or_restore = ", or set the label to true if it was" if may_have_failed_closed else ""
    for name, labels in state.context.namespace_labels.items():
        if is_lifted(labels) and state.is_reported(name) and is_covered_without_label(name, state):
            subject = f"Namespace/{name}"
            yield Occurrence(
                subject,
                f"has the label {FAIL_CLOSED_LABEL}=false, so its pods go without their policies "
                "and responders while Usher is down",
                f"run 'kubectl label namespace {name} {FAIL_CLOSED_LABEL}-'{or_restore}. "
                f"If the label is meant to stay, pass --ignore {_OPTED_OUT}={subject} "
                "(docs/outages.md#a-label-that-stays)",
            )


@FINDINGS.note("denial-stops-node")
def _stopping_nodes(forecast: Forecast) -> Iterator[Occurrence]:
    """A Talos node that drains itself stops after a denied eviction, so PDBs no longer protect.

    Evictions are denied in namespaces with a policy or responders while Usher is down.

    Remedy: Let talosctl drain the nodes, or make sure that Usher answers first. If PDBs matter more
    than policies and responders, set the chart value `registration.gate.coverNamespaces=false`.
    See docs/outages.md#tools-that-stop-the-node.
    """
    state = forecast.state
    if not state.is_installed or state.gate.mode != "hold":
        return
    pods = (each.pod for each in forecast.evictions)
    on_talos = [pod for pod in pods if TALOS in forecast.platforms.get(pod.spec.node_name, ())]
    namespaces = {pod.metadata.namespace for pod in on_talos}
    covered = {name for name in namespaces if is_covered(name, state)}
    for node in sorted({p.spec.node_name for p in on_talos if p.metadata.namespace in covered}):
        yield Occurrence(
            f"Node/{node}",
            "runs Talos. If it drains itself while Usher is down, it stops after the first denied "
            "eviction, so PDBs no longer protect its pods",
            "let talosctl drain it, or make sure that Usher answers first. Or, if pods may go "
            "without their policies and responders while Usher is down, set the chart value "
            "registration.gate.coverNamespaces=false (docs/outages.md#tools-that-stop-the-node)",
        )
