"""``usher controller``: run the controller."""

import asyncio
from typing import Final

from cli.exits import InputError
from cli.settings.controller import ControllerOptions
from cli.settings.model import typed_command
from cluster.kubeconfig import ConfigurationError
from controller.app import run

_EPILOG: Final = """\b
Examples:
  usher controller --context kind-dev
  usher controller --log-format json
"""


@typed_command("controller", ControllerOptions, epilog=_EPILOG)
def command(options: ControllerOptions) -> None:
    """Run the controller.

    It creates Evictions for EvictionRequests, gives each responder its turn and evicts the pods.
    Run several replicas for availability: one leads and the others stand by. /livez, /readyz and
    /metrics use plain HTTP. On SIGTERM or SIGINT it releases the Lease and exits.
    """
    import uvloop  # noqa: PLC0415 - unavailable on Windows, where --help must still work

    options.configure_logs()
    settings = options.settings()
    try:
        with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
            runner.run(run(settings))
    except ConfigurationError as error:
        raise InputError(f"{error}. Check the kubeconfig, or name another one.") from None
    except OSError as error:
        raise InputError(f"{error.strerror}. Choose another --health-port.") from None
