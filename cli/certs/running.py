"""Turn failures of the ``usher certs`` commands into errors that name a remedy."""

import asyncio
import errno
from collections.abc import Coroutine
from typing import Any, Final, TypeVar

from cli.clients import explain_failure
from cli.exits import ClusterError, InputError
from cluster.failures import ClusterFailure, Conflict, NotFound
from cluster.kubeconfig import ConfigurationError

ResultT = TypeVar("ResultT")

_DOCS_PAGE: Final = "docs/certificates.md"


def run(work: Coroutine[Any, Any, ResultT]) -> ResultT:
    """Run a ``usher certs`` coroutine, converting its failures to InputError or ClusterError."""
    try:
        return asyncio.run(work)
    except ConfigurationError as error:
        raise InputError(f"{error}. Check the kubeconfig, or name another one.") from None
    except Conflict as conflict:
        raise ClusterError(f"{conflict}. If another writer changed it, try again.") from None
    except NotFound as missing:
        raise ClusterError(f"{missing}. See {_DOCS_PAGE}.") from None
    except ClusterFailure as failure:
        raise ClusterError(explain_failure(failure, page=_DOCS_PAGE)) from None
    except OSError as error:
        if error.errno == errno.EADDRINUSE:
            raise InputError(f"{error.strerror}. Choose another --health-port.") from None
        if error.filename is not None:
            raise InputError(f"{error.filename}: {error.strerror}") from None
        raise ClusterError(f"{str(error) or type(error).__name__}. See {_DOCS_PAGE}.") from None
