"""``usher certs agent``: renew certificates and keep caBundles in sync."""

from dataclasses import replace
from functools import partial
from typing import Annotated, Final

from pydantic import Field

from certs.agent import AgentSettings
from certs.handshake import Address
from cli.certs.agent import AgentProcess
from cli.certs.options import ADDRESS, LifetimeOptions, SubjectNameOptions
from cli.certs.running import explain_error
from cli.certs.storage import StorageOptions
from cli.command_line.common_labels import CommonLabelsOptions
from cli.command_line.model import Option, typed_command
from cli.command_line.values import HealthBind
from cli.servers.process import Server, run_server
from cluster.installation.registration.client import RegistrationClient
from cluster.own_objects import OwnObjectsClient

_ALL_ADDRESSES: Final = ("0.0.0.0", "::")  # noqa: S104 - the kubelet calls from outside


class AgentOptions(SubjectNameOptions, LifetimeOptions, StorageOptions, CommonLabelsOptions):
    served: Annotated[
        Address | None,
        Option(
            "The webhook's address. An old CA is kept until the new certificate is served there.",
            type=ADDRESS,
        ),
    ] = None
    health_bind: HealthBind = _ALL_ADDRESSES
    health_port: Annotated[
        int | None,
        Field(ge=0, le=65535),
        Option(
            "Plain HTTP port for /livez, /readyz and /metrics. 0 picks a free port.  "
            "[default: not served]"
        ),
    ] = None


@typed_command(
    "agent",
    AgentOptions,
    epilog="\b\nExamples:\n"
    "  usher certs agent --secret usher-system/usher-tls --service usher-system/usher \\\n"
    "    --validating usher --mutating usher --dir /certs --served localhost:9443\n"
    "  usher serve --tls-cert /certs/tls.crt --tls-key /certs/tls.key\n"
    "  usher certs agent --dir certs --name localhost --validating usher \\\n"
    "    --context kind-dev",
)
def command(options: AgentOptions) -> None:
    """Renew certificates and keep caBundles in sync.

    Run one beside each webhook replica; it runs until SIGTERM. With --secret, the agents share that
    Secret and copy the key pair to --dir for 'usher serve'. Without it, --dir is the only store.
    /readyz succeeds once the key pair exists. /livez fails after 5 minutes without progress.
    """
    location = options.store_location(retry=False)  # the agent has its own retry loop
    settings = AgentSettings(options.subject_names(), options.lifetimes(), options.served)
    options.configure_logs()
    # Load the kubeconfig now: the agent's process must not depend on the options.
    kubeconfig = options.load_kubeconfig() if location.secret or location.targets else None
    connect = partial(RegistrationClient, kubeconfig, "usher-certs")
    writer = partial(OwnObjectsClient, kubeconfig, "usher-certs", options.common_labels)
    location = replace(location, cluster=writer)
    process = AgentProcess(location, settings, options.health_bind, options.health_port, connect)
    server = Server(process.run, (options.log_format, options.log_level))
    run_server(server, explain_error, may_restart=kubeconfig is None)
