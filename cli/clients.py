"""How commands find their cluster: as kubectl does.

A command opens its client so::

    @click.command(name="drain", context_settings=CONTEXT_SETTINGS, epilog=_EPILOG)
    @cluster_options    # --kubeconfig, --context
    @namespace_options  # -n/--namespace, -A/--all-namespaces
    @common_options
    def command(**flags: Any) -> int:
        kubeconfig = kubeconfig_from(flags)
        namespace = namespace_from(flags, kubeconfig)  # "" means all
        return run(_work(kubeconfig, namespace), page="docs/drain.md")

    async def _work(kubeconfig: Kubeconfig | None, namespace: str) -> int:
        async with connect(kubeconfig, "usher-drain") as cluster:
            ...

What is wrong with the configuration ends with exit code 2, a cluster that fails with 3.
"""

import asyncio
import os
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from cli.exits import ClusterError, InputError
from cli.options import CommandT, combined
from cluster.failures import ClusterFailure, Denied, Gone, Missing, Unauthenticated
from cluster.kubeconfig import (
    DEFAULT_NAMESPACE,
    ConfigurationError,
    Kubeconfig,
    context_names,
    find_kubeconfig,
    own_namespace,
)
from rules.api import API_VERSION
from rules.texts import printable

if TYPE_CHECKING:
    from cluster.client import Cluster

ResultT = TypeVar("ResultT")


def _context_names(ctx: click.Context, _: click.Parameter, incomplete: str) -> list[str]:
    """What a shell may complete; nothing where no kubeconfig can be read."""
    try:
        names = context_names(ctx.params.get("kubeconfig"), os.environ)
    except ConfigurationError:
        return []
    return [name for name in names if name.startswith(incomplete)]


cluster_options: Final = combined(
    click.option(
        "--kubeconfig",
        type=click.Path(dir_okay=False, path_type=Path),
        help="How to reach the API server, and as whom.  [default: what KUBECONFIG names, else "
        "~/.kube/config, else the pod's service account]",
    ),
    click.option(
        "--context",
        metavar="NAME",
        shell_complete=_context_names,
        help="Which context of the kubeconfig to use.  [default: its current one]",
    ),
)
"""``--kubeconfig`` and ``--context``; see :func:`kubeconfig_from`."""


def namespace_option(text: str) -> Callable[[CommandT], CommandT]:
    """``--namespace``, with ``text`` as its help; see :func:`namespace_from`."""
    return click.option("-n", "--namespace", metavar="NAMESPACE", help=text)


namespace_options: Final = combined(
    namespace_option("Where to look.  [default: the namespace of the context]"),
    click.option("-A", "--all-namespaces", is_flag=True, help="Look at all namespaces."),
)
"""``--namespace`` and ``--all-namespaces``; see :func:`namespace_from`."""


def kubeconfig_from(flags: dict[str, Any]) -> Kubeconfig | None:
    """What :func:`cluster_options` chose, None for a pod's service account; out of ``flags``."""
    named, context = flags.pop("kubeconfig"), flags.pop("context")
    try:
        return find_kubeconfig(named, context or "", os.environ)
    except ConfigurationError as error:
        raise InputError(str(error)) from None


def namespace_from(flags: dict[str, Any], kubeconfig: Kubeconfig | None) -> str:
    """The namespace that :func:`namespace_options` chose, "" for all; out of ``flags``."""
    namespace, everywhere = flags.pop("namespace"), flags.pop("all_namespaces", False)
    if everywhere:
        return ""
    own = kubeconfig.namespace if kubeconfig else own_namespace() or DEFAULT_NAMESPACE
    return namespace or own


def connect(kubeconfig: Kubeconfig | None, agent: str) -> "Cluster":
    """Create the client of a command. Like kubectl, it honors ``Retry-After`` up to ten times."""
    from cluster.client import Cluster  # noqa: PLC0415 - offline commands skip importing aiohttp

    return Cluster(kubeconfig, agent, retries=10)


def run(work: Coroutine[Any, Any, ResultT], *, page: str) -> ResultT:
    """Run ``work``; what fails on the way to the cluster becomes an error with a way out.

    ``page`` of the documentation has a Role with all rights that the command needs.
    """
    try:
        return asyncio.run(work)
    except ConfigurationError as error:
        raise InputError(f"{error}. Look at the kubeconfig, or name another one.") from None
    except ClusterFailure as failure:
        raise ClusterError(explained(failure, page=page)) from None


def explained(failure: ClusterFailure, *, page: str) -> str:
    """What has failed, and the way out; see :func:`run`."""
    if isinstance(failure, Missing):
        return (
            f"the cluster does not serve {API_VERSION}. Install the CustomResourceDefinitions "
            "(usher crds | kubectl apply --server-side -f -) or turn the API on."
        )
    if isinstance(failure, Gone):
        return "the cluster changed while it was read page by page. Try again."
    if isinstance(failure, Denied):
        role = "" if isinstance(failure, Unauthenticated) else f" {page} has one with all of them."
        return printable(f"{failure.explanation}: {str(failure).rstrip('.')}.{role}")
    reason = str(failure).rstrip(".")
    return printable(f"{reason}. Is the API server up, and its address right? Then try again.")
