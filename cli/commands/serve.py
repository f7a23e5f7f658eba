"""``usher serve``: run the admission webhook."""

import os
from typing import Final

import click

from cli.command_line.model import typed_command
from cli.servers.webhook import serve
from cli.servers.webhook_settings import ServeOptions
from cluster.connection.kubeconfig import IN_POD, ConfigurationError, context_names

_EPILOG: Final = """\b
Examples:
  usher serve --self-signed --offline
  usher serve --tls-cert /certs/tls.crt --tls-key /certs/tls.key --log-format json

It takes AdmissionReviews (v1 or v1beta1) in JSON, optionally with gzip, and allows kinds that it
does not know. Every admission decision has HTTP status 200. For any other status, the webhook's
failurePolicy decides: 400 a malformed review, 404 or 405 a wrong path or method, 408 the body is
late, 413 it exceeds --max-body, 415 an unsupported content type or encoding, 500 overload, a failed
API server lookup or an internal error.

/readyz succeeds once the server presents a valid certificate, has read the API server's time and
has synced the gate's cache. Its test handshake may take 3 seconds, so set the probe's
timeoutSeconds to 5.

Without the chart, pass the controller's Lease as --lease. The gate tries only the default locations
of that Lease, and otherwise misses a pause. Give both commands the same --gate, --surge and
--pod-policies.
"""


@typed_command("serve", ServeOptions, epilog=_EPILOG)
def command(options: ServeOptions) -> None:
    """Run the admission webhook.

    It serves /validate, /mutate and /gate over HTTPS, and /livez, /readyz and /metrics over plain
    HTTP on a separate port. On SIGTERM or SIGINT it shuts down without dropping requests.
    """
    options.configure_logs()
    if _is_trial_without_cluster(options):
        click.echo("Warning: no cluster is configured; running as with --offline.", err=True)
        options = options.model_copy(update={"offline": True})
    serve(options)


def _is_trial_without_cluster(options: ServeOptions) -> bool:
    """Whether --self-signed is set, and nothing names a cluster or asks for the gate."""
    names_cluster = (
        options.kubeconfig or options.context or os.getenv("KUBECONFIG") or IN_POD in os.environ
    )
    if options.offline or not options.self_signed or options.gate or names_cluster:
        return False
    try:
        return not context_names(None, os.environ)
    except ConfigurationError:
        return False  # serve() reports it
