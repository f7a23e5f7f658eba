"""Whether Usher's components are in place."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from cli._check.finders import cluster_where
from cli._check.forecast import Forecast
from cli._check.reading.state import GATE_WEBHOOKS, POD_WEBHOOKS, ClusterState
from cli._finding import Finding, Occurrence
from cli._missing_api import MISSING_API
from cli.preflight._upstream import TURN_OFF
from cli.preflight.reasons import _paused
from cli.status.formatting import describe_leader
from cluster._registration.faults import NO_ANSWER, WRONG_SECRET
from cluster._registration.probe import Probe
from cluster._registration.webhooks import START_WEBHOOK

_GATE: Final = "The gate"
_CONTROLLER: Final = "The controller"
_UNKNOWN: Final = "unknown"
_BROKEN_REGISTRATION: Final = "broken-registration"
_PROBE_FAILURES: Final = {
    Probe.FAILED_OPEN: ("did not answer a dry run, so drains ignore it", NO_ANSWER.remedy),
    Probe.FAILED_CLOSED: ("did not answer a dry run, and every eviction fails", NO_ANSWER.remedy),
    Probe.DENIED: (
        "could not be tested, because the API server rejected a dry-run eviction",
        "run 'kubectl drain --dry-run=server' to see which webhook or policy rejects it",
    ),
}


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
    if state.gate.probe is Probe.ANSWERED:
        return f"answers in mode {state.gate.mode}; secret {state.gate.authentication}"
    return "does not answer" if state.gate.has_failed else _UNKNOWN


def _describe_controller(state: ClusterState) -> str:
    if (leadership := state.leadership) is None:
        return _UNKNOWN
    leader = describe_leader(leadership, state.context.now) if leadership.leader else "no leader"
    return f"{leader}; paused" if leadership.pause else leader


def _broken_registration(forecast: Forecast) -> Iterator[Occurrence]:
    for key, fault in forecast.state.registration_faults.items():
        yield Occurrence(str(key), fault.message, fault.remedy)


def _gate_failure(state: ClusterState, message: str, remedy: str) -> Occurrence:
    """Report a symptom. Its own remedy does not help while a configuration is broken."""
    if state.registration_faults:
        remedy = f"fix the problem {_BROKEN_REGISTRATION} first"
    return Occurrence(_GATE, message, remedy)


def _unregistered_gate(forecast: Forecast) -> Iterator[Occurrence]:
    if not forecast.state.is_registered(GATE_WEBHOOKS):
        message = "is not registered, so kubectl drain ignores all policies and responders"
        yield _gate_failure(forecast.state, message, "apply the chart with gate=hold")


def _failed_probe(forecast: Forecast) -> Iterator[Occurrence]:
    if failure := _PROBE_FAILURES.get(forecast.state.gate.probe):
        yield _gate_failure(forecast.state, *failure)


def _wrong_secret(forecast: Forecast) -> Iterator[Occurrence]:
    state = forecast.state
    if not state.gate.has_wrong_secret:
        return
    cause = "is not called with its secret"
    if not state.is_registered((START_WEBHOOK,)):
        cause = f"lacks its webhook {START_WEBHOOK}, which has the secret"
    message = f"{cause}, so it holds pods without starting their responders"
    yield _gate_failure(state, message, WRONG_SECRET.remedy)


def _other_mode(forecast: Forecast) -> Iterator[Occurrence]:
    if (mode := forecast.state.gate.mode) != "hold":
        message = f"is in mode {mode}, so it does not hold kubectl drain"
        yield Occurrence(_GATE, message, "set the chart values gate=hold and audit=false")


def _pause(forecast: Forecast) -> Iterator[Occurrence]:
    leadership = forecast.state.leadership
    if leadership and (pause := leadership.pause):
        reason = f" ({pause.reason})" if pause.reason else ""
        message = f"is paused{reason}, so pods with responders stay"
        yield Occurrence(_CONTROLLER, message, "run 'usher resume'")


FINDINGS: Final = (
    Finding(
        "api-not-served",
        "The cluster lacks the API that responders use, so no responder starts.",
        find=cluster_where(
            lambda state: not state.is_api_served,
            "The cluster",
            MISSING_API,
            "set crds.enabled=true",
        ),
    ),
    Finding(
        _BROKEN_REGISTRATION,
        "One of Usher's webhook configurations is missing, or does not lead to Usher.",
        find=_broken_registration,
    ),
    Finding("gate-not-registered", "Evictions skip the gate.", find=_unregistered_gate),
    Finding("gate-not-answering", "Evictions skip the gate, or fail.", find=_failed_probe),
    Finding("gate-not-holding", "The gate admits every eviction.", find=_other_mode),
    Finding(
        "gate-wrong-secret",
        "The gate is called without its secret, so it starts no responder.",
        find=_wrong_secret,
    ),
    Finding(
        "gate-without-secret",
        "Any client that reaches the gate can start responders.",
        find=cluster_where(
            lambda state: state.gate.mode == "hold" and state.gate.authentication == "unset",
            _GATE,
            "has no secret, so any client that reaches it can start responders",
            "set the chart value registration.gate.secret",
        ),
        is_note=True,
    ),
    Finding(
        "standing-down",
        "Kubernetes' own controller handles Evictions, without Usher's extensions.",
        find=cluster_where(
            lambda state: state.leadership and state.leadership.stood_down,
            _CONTROLLER,
            "stands down for Kubernetes' own controller, so deadlines and TTLs do not apply, a "
            "pause stops no responder, and the evictor ignores slots",
            TURN_OFF,
        ),
        is_note=True,
    ),
    Finding(
        "no-leader",
        "No replica of the controller is the leader, so no responder starts.",
        find=cluster_where(
            lambda state: state.leadership and not state.leadership.leader,
            _CONTROLLER,
            "has no leader, so no responder starts",
            "check that it is running, or name its Lease with --lease",
        ),
    ),
    replace(_paused.REASON, find=_pause),
)
