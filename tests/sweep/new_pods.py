"""The scenes of ``/mutate``: users create pods, and each must get its policies' responders."""

import asyncio
import json

from tests.builders.served_objects import NAMESPACE
from tests.sweep import processes
from tests.sweep.clients import Client

_ANNOTATION = "usher.dev/eviction-responders"
_SHARED, _OWN, _LATE = "mesh.acme.io/drain", "db.acme.io/failover", "cache.acme.io/flush"
_IN_NAMESPACE = {"matchLabels": {"kubernetes.io/metadata.name": NAMESPACE}}
_PODS = 7
"""One a second, so that the webhook reads the API mode a second time."""


def start_webhook(trial, ready, **options):
    _add_policy(trial, "clusterresponderpolicies", _SHARED, namespaceSelector=_IN_NAMESPACE)
    _add_policy(trial, "responderpolicies", _OWN)
    return [processes.run_webhook(trial.network.server.admission, ready, **options)]


async def create_pods(trial):
    """The first pod may be rejected and retried. From then on, the webhook has read all it needs.

    Finally, a new policy must take effect.
    """
    while await _create_pod(trial) is None:  # noqa: ASYNC110 - retries
        await asyncio.sleep(1)
    for _ in range(_PODS - 1):
        await asyncio.sleep(1)
        if await _create_pod(trial) is None:
            trial.problems.append("the webhook failed although it had read the policies")
    _add_policy(trial, "responderpolicies", _LATE)
    while True:
        await asyncio.sleep(1)
        if _LATE in (await _create_pod(trial) or ()):
            return


async def _create_pod(trial):
    """Return the names of a new pod's responders, or None if the pod is rejected."""
    if (pod := await Client(trial.network).preview_pod()) is None:
        return None
    listed = json.loads(pod["metadata"].get("annotations", {}).get(_ANNOTATION, "[]"))
    names = {each["name"] for each in listed}
    trial.problems += [f"a pod lacks {each}" for each in (_SHARED, _OWN) if each not in names]
    return names


def _add_policy(trial, resource, responder, **selectors):
    metadata = {"name": responder.partition(".")[0]}
    if resource == "responderpolicies":
        metadata["namespace"] = NAMESPACE
    spec = {"podSelector": {}, "responders": [{"name": responder, "priority": 5000}], **selectors}
    trial.storage.save(resource, {"metadata": metadata, "spec": spec})
