"""Run the work of a ``usher certs`` command, and turn its failures into errors with a remedy."""

import asyncio
import errno
from collections.abc import Coroutine
from typing import Any, Final

from cli.connection.clients import explain_failure
from cli.terminal.exits import ClusterError, InputError
from cluster.connection.kubeconfig import ConfigurationError
from cluster.failures import ClusterFailure, Conflict, NotFound

_DOCS_PAGE: Final = "docs/certificates.md"


def run[ResultT](work: Coroutine[Any, Any, ResultT]) -> ResultT:
    """Run a ``usher certs`` coroutine, converting its failures to InputError or ClusterError."""
    try:
        return asyncio.run(work)
    except (ConfigurationError, ClusterFailure, OSError) as error:
        raise explain_error(error) from None


def explain_error(error: Exception) -> Exception:
    match error:
        case ConfigurationError():
            return InputError(error.explanation)
        case ClusterFailure():
            return ClusterError(_describe_failure(error))
        case OSError(errno=errno.EADDRINUSE):
            return InputError(f"{error.strerror}. Choose another --health-port.")
        case OSError(filename=None):
            return ClusterError(f"{str(error) or type(error).__name__}. See {_DOCS_PAGE}.")
        case OSError():
            return InputError(f"{error.filename}: {error.strerror}")
    return error


def _describe_failure(failure: ClusterFailure) -> str:
    if isinstance(failure, Conflict):
        return f"{failure}. If another writer changed it, try again."
    if isinstance(failure, NotFound):
        return f"{failure}. See {_DOCS_PAGE}."
    return explain_failure(failure, page=_DOCS_PAGE)
