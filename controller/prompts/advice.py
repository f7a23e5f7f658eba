"""The command with which a user makes a workload's controller try again. Pure."""

import shlex
from typing import Final

from drain.disruption.workload_protection import is_deployment
from drain.objects.key import Key
from rules.text.texts import printable

RETRY_ANNOTATION: Final = "usher.dev/retry"


def advice_for_denial(denial: str, namespace: str, owner: str) -> str:
    command = _command(namespace, owner)
    return f"{denial}; once that is repaired, make Kubernetes retry with: {command}"


def advice_for_new_replica_set(workload: Key) -> str:
    """A ReplicaSet without pods cannot be prompted, but it copies its Deployment's annotations."""
    if not is_deployment(workload.name):
        return ""
    denial = "a new ReplicaSet may have been denied its pods"
    return advice_for_denial(denial, workload.namespace, workload.name)


def _command(namespace: str, owner: str) -> str:
    """A pod's author chooses the name of its owner, so the shell must not interpret that."""
    target = shlex.quote(printable(owner))
    return f"kubectl annotate --overwrite -n {namespace} {target} {RETRY_ANNOTATION}=$(date +%s)"
