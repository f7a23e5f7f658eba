"""Run the work of a ``usher certs`` command."""

import asyncio
from collections.abc import Coroutine
from typing import Any, TypeVar

from cli.certs.errors import explain_error
from cluster.connection.kubeconfig import ConfigurationError
from cluster.failures import ClusterFailure

ResultT = TypeVar("ResultT")


def run(work: Coroutine[Any, Any, ResultT]) -> ResultT:
    """Run a ``usher certs`` coroutine, converting its failures to InputError or ClusterError."""
    try:
        return asyncio.run(work)
    except (ConfigurationError, ClusterFailure, OSError) as error:
        raise explain_error(error) from None
