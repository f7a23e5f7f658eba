"""Find the pods of a drain whose replacements Usher would deny."""

from collections.abc import Sequence
from dataclasses import replace

from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.denials import UNKNOWN_SETTINGS, with_denied_surges
from cli.forecast.reading.preflight import explain_denials
from cli.forecast.reading.replacements import with_denied_replacements
from cli.terminal.log_lines import echo_inert
from cluster.client import Cluster
from cluster.failures import Forbidden
from drain.objects.pod import Pod


async def with_replacements_of(
    cluster: Cluster, context: PreflightContext, pods: Sequence[Pod]
) -> PreflightContext:
    """Add the denied replacements of ``pods`` to ``context``. Say what could not be checked."""
    denials: list[Forbidden] = []
    blank = replace(context, unchecked_replacements=frozenset())
    found = await with_denied_replacements(cluster, blank, pods, denials)
    causes = explain_denials(denials)
    if found.unchecked_replacements and not causes:
        causes = [UNKNOWN_SETTINGS]
    for cause in causes:
        echo_inert(f"Unknown: whether Usher admits the replacements: {cause}", err=True)
    denied = {**context.denied_replacements, **found.denied_replacements}
    return with_denied_surges(replace(found, denied_replacements=denied), pods)
