"""``usher controller``: run the controller."""

from functools import partial
from typing import Final

from cli.command_line.model import typed_command
from cli.servers.controller_settings import ControllerOptions
from cli.servers.process import Server, run_server
from cli.terminal.exits import InputError
from cluster.connection.kubeconfig import ConfigurationError
from cluster.process.listening import AddressError
from controller.launch import launch

_EPILOG: Final = """\b
Examples:
  usher controller --context kind-dev
  usher controller --log-format json

/readyz succeeds while all watches work, also on a replica that is not the leader. Otherwise, it
names the watches that fail.
"""


@typed_command("controller", ControllerOptions, epilog=_EPILOG)
def command(options: ControllerOptions) -> None:
    """Run the controller.

    It creates Evictions for EvictionRequests, gives each responder its turn and evicts the pods.
    Run several replicas for availability: one leads and the others stand by. /livez, /readyz and
    /metrics use plain HTTP. On SIGTERM or SIGINT it releases the Lease and exits.
    """
    import uvloop  # noqa: F401, PLC0415 - on Windows, fail before any other error

    options.configure_logs()
    settings = options.settings()
    server = Server(partial(launch, settings), (options.log_format, options.log_level))
    run_server(server, _explain_error, may_restart=settings.kubeconfig is None)


def _explain_error(error: Exception) -> Exception:
    match error:
        case ConfigurationError():
            return InputError(error.explanation)
        case AddressError(in_use=True):
            return InputError(f"{error.strerror}. Choose another --health-port.")
        case AddressError():
            remedy = "Choose an address of this machine and a --health-port that you may use."
            return InputError(f"{error.strerror}. {remedy}")
    return error
