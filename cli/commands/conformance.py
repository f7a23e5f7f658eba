"""``usher conformance``: test a running responder against the protocol."""

from datetime import timedelta
from typing import Annotated, Final, Literal

import click

from cli.command_line.durations import Duration
from cli.command_line.model import Option, typed_command
from cli.conformance.output import as_json, as_junit, result_lines, summary
from cli.conformance.requirements import PAGE
from cli.conformance.running import ScenarioResult, run_scenarios
from cli.conformance.scenario_run import ResponderUnderTest
from cli.conformance.simulated_controller import responder_list
from cli.connection.clients import NamespaceOptions, connect, run
from cli.connection.leases import LeaseOptions
from cli.connection.namespaces import reject_missing_namespace
from cli.terminal.exits import CLEAN, VIOLATIONS, ClusterError, InputError
from cluster import clock
from cluster.connection.kubeconfig import Kubeconfig
from cluster.failures import Rejected
from rules.admission.responders import responder_list_error
from rules.guards import controller_fields, controller_objects
from rules.model.api import Pod, PodSpec

_EPILOG: Final = """\b
Examples:
  usher conformance --responder db.acme.io/failover --selector app=db -n db
  usher conformance --responder db.acme.io/failover -l app=db -n db -o junit > conformance.xml
  usher conformance --responder db.acme.io/failover -l app=db -n db --restart \\
    'kubectl rollout restart deployment/responder -n db &&
     kubectl rollout status deployment/responder -n db'

The responder's work must last a few seconds, so that the command can cancel it. The command sees
only stored status updates, not the responder's work or its rejected writes. It deletes its
Evictions, also after Ctrl-C.

To run it without --as, you need an entry in the chart value webhook.controllers, and the
permissions of examples/rbac/conformance.yaml.

Exit codes: 0 passed, 1 a scenario failed, 2 usage error, no matching pod or an active controller,
3 the API server is unavailable or denies a request, 130 interrupted.
"""
_CONTROLLER_GUARDS: Final = (controller_objects.RULE.name, controller_fields.RULE.name)
_NOT_A_CONTROLLER: Final = (
    "this command acts as the controller, and the guard {guard} denies that to your user. As a "
    "cluster administrator, add '--as conformance --as-group system:masters'. Otherwise, list your "
    "user in the chart value webhook.controllers; see {page}."
)


class ConformanceOptions(LeaseOptions, NamespaceOptions):
    responder: Annotated[str, Option("Name of the responder to test.", metavar="NAME")]
    selector: Annotated[str, Option("Label selector of the pods to use.", "-l", metavar="LABELS")]
    restart: Annotated[
        str,
        Option("Shell command that restarts the responder and waits for it.", metavar="COMMAND"),
    ] = ""
    life: Annotated[
        timedelta, Option("Timeout for the first heartbeat.", type=Duration("1s", "20m"))
    ] = timedelta(minutes=1)
    turn: Annotated[timedelta, Option("Timeout for completing a turn.", type=Duration("1s"))] = (
        timedelta(minutes=15)
    )
    settle: Annotated[
        timedelta,
        Option(
            "How long to observe the responder before its turn and after stopping it.",
            type=Duration("1s"),
        ),
    ] = timedelta(seconds=10)
    output: Annotated[Literal["text", "json", "junit"], Option("Output format.", "-o")] = "text"


@typed_command("conformance", ConformanceOptions, epilog=_EPILOG)
def command(options: ConformanceOptions) -> int:
    """Test a running responder against the protocol.

    Use a test cluster: no pod is evicted, but the responder does its real work on the pods several
    times. This command acts as the controller, so run 'usher pause' first. Unless the webhook
    lists your user as a controller, add '--as conformance --as-group system:masters'.
    """
    responder = options.responder
    spec = PodSpec(eviction_responders=responder_list(responder))
    if problem := responder_list_error(Pod(spec=spec), clock.now()):
        raise InputError(f"--responder {responder}: {problem}")
    options.configure_logs(quiet=True)
    results = run(_run_scenarios(options, options.load_kubeconfig()), page=PAGE)
    if options.output == "text":
        click.echo(summary(results))
    elif options.output == "json":
        click.echo(as_json(responder, results))
    else:
        click.echo(as_junit(responder, results))
    return VIOLATIONS if any(result.faults for result in results) else CLEAN


async def _run_scenarios(
    options: ConformanceOptions, kubeconfig: Kubeconfig | None
) -> list[ScenarioResult]:
    def print_result(result: ScenarioResult) -> None:
        if options.output == "text":
            click.echo("\n".join(result_lines(result)))

    subject = ResponderUnderTest(
        options.responder,
        options.resolve_namespace(kubeconfig),
        options.selector,
        life=options.life,
        turn=options.turn,
        settle=options.settle,
        restart=options.restart,
    )
    click.echo(
        f"{subject.responder} will do its real work on pods matching '{subject.selector}' in "
        f"namespace {subject.namespace}; no pod is evicted",
        err=True,
    )
    async with connect(kubeconfig, "usher-conformance") as cluster:
        await reject_missing_namespace(cluster, subject.namespace)
        try:
            return await run_scenarios(cluster, subject, options.leases(), print_result)
        except Rejected as denial:
            for guard in _CONTROLLER_GUARDS:
                if guard in denial.message:
                    raise ClusterError(_NOT_A_CONTROLLER.format(guard=guard, page=PAGE)) from None
            raise
