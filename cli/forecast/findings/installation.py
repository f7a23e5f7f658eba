"""Whether Usher's components are in place."""

from collections.abc import Iterator
from typing import Final

from cli.connection.leadership import describe_leader
from cli.connection.running_controller.choice import lease_name
from cli.forecast.finding import Findings, Occurrence, finding_of
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.preflight.reasons import paused
from cli.forecast.preflight.upstream import TURN_OFF_UPSTREAM
from cli.forecast.state import POD_WEBHOOKS, ClusterState
from cluster.installation.patch_limits import REMEDY
from cluster.installation.registration.faults import NO_ANSWER, WRONG_SECRET, Cause, Fault
from cluster.installation.registration.probe import Probe
from cluster.installation.registration.webhooks import GATE_WEBHOOKS, START_WEBHOOK
from cluster.responses.missing_api import HIDDEN_CRDS, MISSING_API
from rules.policy.coverage import FAIL_CLOSED_LABEL

GATE: Final = "The gate"
CONTROLLER: Final = "The controller"
_UNKNOWN: Final = "unknown"
_BROKEN_REGISTRATION: Final = "broken-registration"
_GATE_NOT_REGISTERED: Final = "gate-not-registered"
_GATE_NOT_HOLDING: Final = "gate-not-holding"
_WAY_OUT: Final = (
    "To let a namespace's pods go without their policies and responders, label it "
    f"{FAIL_CLOSED_LABEL}=false until Usher is back"
)
_CHECK_CONDITIONS: Final = (
    "check that no condition in registration.gate.matchConditions fails or skips the dry run: "
    "its 'object' is the Eviction, not the pod, and it has no 'namespaceObject'. Otherwise,"
)
FINDINGS: Final = Findings()


def describe_installation(state: ClusterState) -> dict[str, str]:
    others = "validates only" if state.is_registered(("pods.validate.usher.dev",)) else "off"
    pod_webhook = "on" if state.is_registered(POD_WEBHOOKS) else others
    return {
        "gate": _describe_gate(state),
        "controller": _describe_controller(state),
        "podWebhook": _UNKNOWN if state.webhooks is None else pod_webhook,
    }


def _describe_gate(state: ClusterState) -> str:
    if not state.is_registered(GATE_WEBHOOKS):
        return "not registered"
    if state.may_gate_be_off:
        return "not registered, or does not answer"
    if state.gate.probe is Probe.ANSWERED:
        return f"answers in mode {state.gate.mode}; secret {state.gate.authentication}"
    return "does not answer" if state.gate.has_failed else _UNKNOWN


def _describe_controller(state: ClusterState) -> str:
    if (leadership := state.leadership) is None:
        return _UNKNOWN
    leader = describe_leader(leadership, state.context.now) if leadership.leader else "no leader"
    return f"{leader}; paused" if leadership.pause else leader


@FINDINGS.problem("api-not-served")
def _missing_api(forecast: Forecast) -> Iterator[Occurrence]:
    """The cluster does not serve `lifecycle.k8s.io`, so no responder starts.

    Policies still hold pods. Further features stop if Usher restarts meanwhile. If the CRDs are
    installed, Kubernetes may serve another version of the group, which hides them.

    Remedy: Set the chart value `crds.enabled=true`.
    See docs/native-api.md#migrate-from-crds-to-the-native-api.
    """
    if not forecast.state.is_api_served:
        yield Occurrence("The cluster", MISSING_API, f"set crds.enabled=true. {HIDDEN_CRDS}")


@FINDINGS.problem(_BROKEN_REGISTRATION)
def _broken_registration(forecast: Forecast) -> Iterator[Occurrence]:
    """One of Usher's webhook configurations is missing, or does not lead to a ready pod.

    Remedy: Apply Usher's manifests again, or repair the Service or the pods that the report names.
    If Usher's namespace was deleted, install Usher again.
    See docs/alerts.md#usherregistrationbroken.
    """
    state = forecast.state
    if cause := _cause_of_outage(state):
        yield Occurrence(GATE, f"{cause.message}, so {_describe_outage(state)}", cause.remedy)
    for key, fault in state.registration_faults.items():
        if fault != cause:
            yield Occurrence(str(key), fault.message, fault.remedy)


def _cause_of_outage(state: ClusterState) -> Fault | None:
    """Return the fault of a configuration that explains why the gate does not answer."""
    for key, fault in state.registration_faults.items():
        if (
            state.gate.has_failed
            and key.name.endswith("-gate")
            and fault.cause is not Cause.MISSING
        ):
            return fault
    return None


def _describe_outage(state: ClusterState) -> str:
    if state.gate.probe is Probe.FAILED_CLOSED:
        return "every eviction fails (docs/outages.md)"
    if state.gate.probe is Probe.UNKNOWN_CRD:
        return (
            f'evictions fail with 422 in every gated namespace: "{state.gate.error}". A starting '
            "API server learns that CRD within 30 seconds, unless it is missing. "
            f"{_WAY_OUT} (docs/outages.md#evictions-fail-with-422)"
        )
    if state.outage_policies is not None and not any(p.denies for p in state.outage_policies):
        return "evictions skip the gate"
    return (
        "evictions fail for held pods and in namespaces with a policy or responders, and skip the "
        f"gate elsewhere. {_WAY_OUT} (docs/outages.md#evict-pods-without-usher)"
    )


def unless_registration_is_broken(remedy: str, state: ClusterState) -> str:
    """A symptom's own remedy does not help while a configuration is broken."""
    return f"fix the problem {_BROKEN_REGISTRATION} first" if state.registration_faults else remedy


def _gate_failure(state: ClusterState, message: str, remedy: str) -> Occurrence:
    return Occurrence(GATE, message, unless_registration_is_broken(remedy, state))


def _unless_intended(remedy: str, finding: str) -> str:
    """An installation may use only the webhook and the controller."""
    return f"{remedy}, or pass --ignore {finding} if drains are not meant to wait"


@FINDINGS.problem(_GATE_NOT_REGISTERED)
def _unregistered_gate(forecast: Forecast) -> Iterator[Occurrence]:
    """The gate is not registered, so drain tools skip all policies and responders.

    If you may not list webhook configurations, the gate may also be registered and not answer.

    Remedy: Apply the chart with `gate=hold`. If drains are not meant to wait, pass
    `--ignore gate-not-registered`.
    See docs/concepts.md#the-gate.
    """
    if not forecast.state.is_registered(GATE_WEBHOOKS):
        message = "is not registered, so kubectl drain ignores all policies and responders"
        remedy = _unless_intended("apply the chart with gate=hold", _GATE_NOT_REGISTERED)
        yield _gate_failure(forecast.state, message, remedy)
    elif forecast.state.may_gate_be_off:
        message = (
            "did not answer a dry run. Either it is off, and kubectl drain ignores all policies "
            "and responders, or the API server cannot call it"
        )
        remedy = "ask an administrator to run 'usher check', which tells the two apart"
        yield Occurrence(GATE, message, _unless_intended(remedy, _GATE_NOT_REGISTERED))


@FINDINGS.problem("gate-not-answering", explains_hang=True)
def _failed_probe(forecast: Forecast) -> Iterator[Occurrence]:
    """The gate did not answer a dry run, so evictions skip it or fail.

    Another webhook or an admission policy may also have rejected the dry run.

    Remedy: Check that Usher's pods are ready, that `caBundle` has Usher's CA, that Usher's
    certificate names its Service, and that no firewall or NetworkPolicy blocks the API server.
    If the gate has match conditions, first check that none of them fails or skips the dry run.
    After a rejection, `kubectl drain --dry-run=server` shows the cause.
    See docs/troubleshooting.md#the-api-server-cannot-call-the-webhook.
    """
    state = forecast.state
    if state.gate.probe is Probe.DENIED:
        yield _gate_failure(
            state,
            "could not be tested, because the API server rejected a dry-run eviction",
            "run 'kubectl drain --dry-run=server' to see which webhook or policy rejects it",
        )
    if not state.gate.has_failed or state.may_gate_be_off or _cause_of_outage(state):
        return
    remedy = NO_ANSWER.remedy
    first_tries = (each for each in state.webhooks or () if each.name == START_WEBHOOK)
    if any(each.match_conditions for each in first_tries):
        remedy = f"{_CHECK_CONDITIONS} {remedy}"
    yield _gate_failure(state, f"did not answer a dry run, so {_describe_outage(state)}", remedy)


@FINDINGS.problem(_GATE_NOT_HOLDING)
def _other_mode(forecast: Forecast) -> Iterator[Occurrence]:
    """The gate is not in the mode `hold`, so it admits every eviction.

    Remedy: Set the chart values `gate=hold` and `audit=false`. The latter also enforces the guards,
    so on a shared cluster, see docs/guards.md#roll-out-the-guards first. If drains are not meant to
    wait, pass `--ignore gate-not-holding`.
    See docs/concepts.md#the-gate.
    """
    if (mode := forecast.state.gate.mode) != "hold":
        message = f"is in mode {mode}, so it does not hold kubectl drain"
        remedy = (
            "set the chart values gate=hold and audit=false, which also enforces the guards "
            "(docs/guards.md#roll-out-the-guards)"
        )
        yield Occurrence(GATE, message, _unless_intended(remedy, _GATE_NOT_HOLDING))


@FINDINGS.problem("gate-wrong-secret", explains_hang=True)
def _wrong_secret(forecast: Forecast) -> Iterator[Occurrence]:
    """The gate is called without its secret, so it holds pods but starts no responder.

    Remedy: Apply Usher's manifests again, and then replace Usher's pods with
    `kubectl rollout restart`.
    See docs/security.md#gate-secret.
    """
    state = forecast.state
    if not state.gate.has_wrong_secret:
        return
    cause = "is not called with its secret"
    if not state.is_registered((START_WEBHOOK,)):
        cause = f"lacks its webhook {START_WEBHOOK}, which has the secret"
    message = f"{cause}, so it holds pods without starting their responders"
    yield _gate_failure(state, message, WRONG_SECRET.remedy)


@FINDINGS.note("gate-without-secret")
def _missing_secret(forecast: Forecast) -> Iterator[Occurrence]:
    """The gate has no secret, so any client that reaches it can start responders.

    Remedy: Set the chart value `registration.gate.secret`.
    See docs/security.md#gate-secret.
    """
    gate = forecast.state.gate
    if gate.mode == "hold" and gate.authentication == "unset":
        message = "has no secret, so any client that reaches it can start responders"
        yield Occurrence(GATE, message, "set the chart value registration.gate.secret")


@FINDINGS.note("gate-fails-closed")
def _closed_gate(forecast: Forecast) -> Iterator[Occurrence]:
    """The gate fails closed, so even unprotected pods cannot be evicted while Usher is down.

    Either `registration.gate.failurePolicy` is `Fail`, or the chart has overridden it for a
    revision that changed the gate's address or certificate.

    Remedy: If namespaces without a policy may be drained while Usher is down, wait until its
    rollout has ended and `usher probe` passes. Then upgrade with
    `registration.gate.failurePolicy=Ignore`, even if that is its value already. With unchanged
    values, Flux needs `flux reconcile helmrelease NAME --force`.
    See docs/upgrade-and-uninstall.md#change-the-gates-address-or-certificate.
    """
    if forecast.state.does_gate_fail_closed:
        yield Occurrence(
            GATE,
            "fails closed, so even unprotected pods cannot be evicted while Usher is down",
            "if namespaces without a policy may be drained while Usher is down, wait until its "
            "rollout has ended and 'usher probe' passes. Then upgrade the release with "
            "registration.gate.failurePolicy=Ignore, even if that is its value already",
        )


@FINDINGS.note("standing-down")
def _standing_down(forecast: Forecast) -> Iterator[Occurrence]:
    """Kubernetes' own controller handles Evictions, without Usher's extensions.

    Deadlines and TTLs do not apply, a pause stops no responder, and the evictor does not wait for
    other pods' responders under the same PDB.

    Remedy: Turn off the feature gate `EvictionRequestAPI` on kube-controller-manager.
    See docs/native-api.md#what-changes-on-standby.
    """
    if (leadership := forecast.state.leadership) and leadership.stood_down:
        yield Occurrence(
            CONTROLLER,
            "is on standby for Kubernetes' own controller, so deadlines and TTLs do not apply, a "
            "pause stops no responder, and the evictor does not wait for other pods' responders "
            "under the same PDB",
            TURN_OFF_UPSTREAM,
        )


@FINDINGS.problem("no-leader", explains_hang=True)
def _missing_leader(forecast: Forecast) -> Iterator[Occurrence]:
    """No replica of the controller is the leader, so no responder starts.

    Remedy: Check that the controller is running, or name its Lease with `--lease`.
    See docs/troubleshooting.md#the-controller-does-nothing.
    """
    state = forecast.state
    # An outage has a problem of its own. Only usher drain also waits for the controller then.
    if state.gate.has_failed and not (state.may_gate_be_off or state.context.is_requested):
        return
    if (leadership := state.leadership) and not leadership.leader:
        remedy = "check that it is running, or name its Lease with --lease"
        yield Occurrence(CONTROLLER, "has no leader, so no responder starts", remedy)


@FINDINGS.problem("several-controllers")
def _several_controllers(forecast: Forecast) -> Iterator[Occurrence]:
    """Several controllers run with different Leases, so evictions can hang.

    Usually Usher is installed twice, and each webhook denies the other controller's writes.

    Remedy: Remove all installations but one, and keep the CRDs.
    See docs/troubleshooting.md#usher-is-installed-twice.
    """
    leases = forecast.state.held_leases
    if len(leases) > 1:
        names = " and ".join(map(lease_name, leases))
        yield Occurrence(
            "The cluster",
            f"has several of Usher's controllers, with the Leases {names}, so evictions can hang",
            "remove all installations but one, and keep the CRDs; "
            "see docs/troubleshooting.md#usher-is-installed-twice",
        )


def _pause(forecast: Forecast) -> Iterator[Occurrence]:
    leadership = forecast.state.leadership
    if leadership and (pause := leadership.pause):
        reason = f" ({pause.reason})" if pause.reason else ""
        message = f"is paused{reason}, so pods with responders stay"
        yield Occurrence(CONTROLLER, message, "run 'usher resume'")


FINDINGS.append(finding_of(paused.REASON, _pause))


@FINDINGS.problem("admission-policy-missing")
def _missing_policies(forecast: Forecast) -> Iterator[Occurrence]:
    """Usher has a permission to patch, without the admission policy that limits it.

    Remedy: Finish or roll back the upgrade with Helm, or apply Usher's manifests again.
    See docs/alerts.md#usheradmissionpolicymissing.
    """
    for each in forecast.state.missing_policies:
        yield Occurrence(f"ValidatingAdmissionPolicy/{each.name}", each.message, REMEDY)
