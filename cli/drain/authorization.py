"""Ask with a dry run whether the user may evict a pod.

The real eviction uses the controller's identity, which would bypass the RBAC rules and admission
rules that stop this user's ``kubectl drain``.
"""

from collections.abc import Mapping
from typing import Any

from cli.terminal.log_lines import echo_inert
from cluster.client import Cluster
from cluster.drain.call_annotations import PERMISSION_CHECK_ANNOTATION
from cluster.failures import ClusterFailure
from cluster.responses.verdict import Verdict, verdict_of
from drain.objects.pod import Pod
from rules.text.texts import printable


async def authorize_eviction(cluster: Cluster, pod: Pod, options: Mapping[str, Any]) -> None:
    """Return if the eviction passes authorization and admission. Otherwise raise ClusterFailure."""
    uid, annotations = pod.metadata.uid, {PERMISSION_CHECK_ANNOTATION: "true"}
    try:
        await cluster.evict(pod.key, uid, options, dry_run=True, annotations=annotations)
    except ClusterFailure as failure:
        verdict = verdict_of(failure)
        if verdict is Verdict.DEFERRED:  # waiting for a better answer to a dry run would never end
            warning = (
                f"Warning: {'/'.join(pod.key)}: another webhook delays your eviction, and the "
                f"controller retries it under its own identity: {failure}"
            )
            echo_inert(printable(warning), err=True)
        elif verdict is not Verdict.BLOCKED_BY_PDB:
            raise
