"""Turn failures of the ``usher certs`` commands into errors that name a remedy."""

import errno
from typing import Final

from cli.connection.clients import explain_failure
from cli.terminal.exits import ClusterError, InputError
from cluster.connection.kubeconfig import ConfigurationError
from cluster.failures import ClusterFailure, Conflict, NotFound

_DOCS_PAGE: Final = "docs/certificates.md"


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
