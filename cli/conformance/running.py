"""Runs the conformance scenarios in order, and deletes their Evictions afterwards."""

from collections.abc import Callable, Sequence
from time import monotonic
from typing import NamedTuple

from cli.conformance.history import EvictionHistory
from cli.conformance.requirements import ProtocolViolation
from cli.conformance.scenario_run import NoHeartbeat, ResponderUnderTest, ScenarioRun, Skipped
from cli.conformance.scenarios import SCENARIOS, Scenario
from cli.conformance.simulated_controller import SimulatedController
from cli.connection.leadership import Leadership, read_leader_status
from cli.connection.running_controller.search import find_lease
from cli.connection.upstream import QUESTION, why_upstream_is_unknown
from cli.terminal.exits import InputError
from cli.terminal.progress import spinner
from cluster.client import Cluster
from drain.objects.key import Key


class ScenarioResult(NamedTuple):
    name: str
    title: str
    """The expected behavior, in one line."""
    faults: tuple[ProtocolViolation, ...] = ()
    skipped: str = ""
    """Why the scenario was skipped. Empty if it ran."""
    seconds: float = 0.0


async def run_scenarios(
    cluster: Cluster,
    subject: ResponderUnderTest,
    leases: Sequence[Key],
    show: Callable[[ScenarioResult], None],
) -> list[ScenarioResult]:
    """Run all scenarios, passing each result to ``show``. Raises InputError or ClusterFailure."""
    history = EvictionHistory(cluster, subject.namespace, subject.responder)
    controller = SimulatedController(cluster, subject.responder, history.record_own_write)
    results: list[ScenarioResult] = []
    skip_reason = ""
    async with history.watch_evictions():
        try:
            for scenario in SCENARIOS:
                await _check_no_controller(cluster, leases)
                run = ScenarioRun(cluster, subject, history, controller)
                if not results:
                    await _require_test_pod(run)
                with spinner(_scenario_title(scenario)):
                    result = await _run_scenario(scenario, run, skip_reason)
                if any(isinstance(fault, NoHeartbeat) for fault in result.faults):
                    skip_reason = f"the responder sent no heartbeat in scenario '{result.name}'"
                results.append(result)
                show(result)
        finally:
            await controller.delete_evictions()
    return results


async def _run_scenario(scenario: Scenario, run: ScenarioRun, skipped: str) -> ScenarioResult:
    """Run one scenario, unless ``skipped`` gives a reason not to."""
    faults: list[ProtocolViolation] = []
    started = monotonic()
    try:
        if not skipped:
            await scenario(run)
    except Skipped as reason:
        skipped = str(reason)
    except ProtocolViolation as fault:
        faults.append(fault)
    finally:
        await run.close()
    faults += run.protocol_violations()
    seconds = monotonic() - started
    return ScenarioResult(
        scenario.__name__, _scenario_title(scenario), tuple(faults), skipped, seconds
    )


def _scenario_title(scenario: Scenario) -> str:
    return (scenario.__doc__ or "").partition("\n")[0].rstrip(".")


async def _require_test_pod(run: ScenarioRun) -> None:
    """Raise InputError if there is no pod to test with."""
    try:
        await run.pick_pods(1)
    except Skipped as reason:
        raise InputError(f"cannot start: {reason}") from None


async def _check_no_controller(cluster: Cluster, leases: Sequence[Key]) -> None:
    """Raise InputError if an active controller would also reconcile the test's Evictions."""
    try:
        key, lease = await find_lease(cluster, leases)
    except InputError:  # no controller has ever run here
        leadership = Leadership(lease=Key("", ""))
    else:
        leadership = read_leader_status(key, lease, cluster.time.now())
    if leadership.stood_down:
        raise InputError(
            "the cluster's own controller is active and would evict the pods; use a test "
            "cluster in which it is turned off"
        )
    if doubt := await why_upstream_is_unknown(cluster, leadership):
        raise InputError(f"cannot tell {QUESTION}, which would evict the pods: {doubt}")
    if leadership.leader and not leadership.pause:
        raise InputError(
            f"the controller {leadership.leader} is active and would evict the pods: run "
            "'usher pause' first, and 'usher resume' afterwards"
        )
