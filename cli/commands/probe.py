"""``usher probe``: check that the API server can call Usher. ``helm test`` runs it."""

from typing import Annotated, Final

import click

from cli.command_line.common_labels import CommonLabelsOptions
from cli.command_line.model import Option, typed_command
from cli.connection.clients import NamespaceOptions, run
from cli.connection.webhook_probe import ProbeReport, WebhookProbe
from cli.terminal.exits import CLEAN, VIOLATIONS, ClusterError
from cluster.installation.registration.client import RegistrationClient
from cluster.installation.registration.webhooks import ConfigurationKey
from cluster.resources import MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS
from rules.text.texts import printable

_EPILOG: Final = """\b
Examples:
  usher probe -n usher-system

Exit codes: 0 the API server can call Usher, 1 it cannot, or an admission policy is wider than the
gate, 2 usage error, 3 the API server is unavailable, a permission is missing, or no dry run could
be sent.
"""


class _ProbeOptions(CommonLabelsOptions, NamespaceOptions):
    validating: Annotated[
        tuple[str, ...],
        Option("ValidatingWebhookConfiguration that must exist. May be repeated.", metavar="NAME"),
    ] = ()
    mutating: Annotated[
        tuple[str, ...],
        Option("MutatingWebhookConfiguration that must exist. May be repeated.", metavar="NAME"),
    ] = ()


@typed_command("probe", _ProbeOptions, epilog=_EPILOG)
def command(options: _ProbeOptions) -> int:
    """Check that the API server can call Usher, for 'helm test'.

    It reads Usher's webhook configurations, and sends two dry runs: a ResponderPolicy in Usher's
    namespace, and the eviction of a pod that does not exist. It changes nothing.
    """
    options.configure_logs(quiet=True)
    report = run(_probe(options), page="docs/rbac.md")
    for key in report.answered:
        click.echo(printable(f"The API server reached Usher through {key}."))
    for note in report.notes:
        click.echo(printable(note))
    if report.faults:
        _print_faults(report)
        return VIOLATIONS
    if not report.answered:
        raise ClusterError("no dry run could be sent to Usher, so nothing was checked")
    return CLEAN


async def _probe(options: _ProbeOptions) -> ProbeReport:
    kubeconfig = options.load_kubeconfig()
    namespace = options.resolve_namespace(kubeconfig)
    expected = [
        *(ConfigurationKey(VALIDATING_CONFIGURATIONS, name) for name in options.validating),
        *(ConfigurationKey(MUTATING_CONFIGURATIONS, name) for name in options.mutating),
    ]
    async with RegistrationClient(kubeconfig, "usher-probe", retries=10) as client:
        return await WebhookProbe(client, expected, namespace, options.common_labels).run()


def _print_faults(report: ProbeReport) -> None:
    for key, fault in report.faults.items():
        click.echo(printable(f"{key} {fault.message}."), err=True)
    for remedy in dict.fromkeys(fault.remedy for fault in report.faults.values()):
        click.echo(f"Remedy: {remedy}.", err=True)
