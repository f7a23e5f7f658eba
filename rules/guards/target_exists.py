"""An EvictionRequest should target a pod that exists and can be evicted.

The pod should not be finished, a mirror pod, or part of a PodGroup or DaemonSet. ``target-pair``
covers a name and UID that belong to different pods.

Why: the controller marks requests for missing and PodGroup pods as invalid. Mirror pods and
DaemonSet pods are recreated immediately.
Source: Usher's own guard.
Admitted: a request for a running pod, with its UID
Refused: a request for a pod that is gone
Example:
    # spec.target.pod.name: Invalid value: "db-0": should be a pod of namespace 'db', which has none
    # of that name
    apiVersion: lifecycle.k8s.io/v1alpha1
    kind: EvictionRequest
    metadata: {name: drain-db-0, namespace: db}
    spec:
      requester: nodes.acme.io/drain
      intent: Eviction
      target:
        pod:
          name: db-0 # kubectl get pods -n db
          uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, invalid
from rules.model.api import EvictionRequest
from rules.model.facts import LivePod, Lookup, target_lookup
from rules.rule import Context, Enforcement, Rule

_NAME = Path("spec.target.pod.name")


def _lookups(new: EvictionRequest, *, old: None, context: Context) -> Iterator[Lookup]:
    if (lookup := target_lookup(new.spec.target.pod, context.namespace)) is not None:
        yield lookup


def _check(new: EvictionRequest, *, old: None, context: Context) -> Iterator[FieldError]:
    if (lookup := target_lookup(new.spec.target.pod, context.namespace)) is None:
        return
    named, by_uid = context.facts.target_pods(lookup)
    if named is None and by_uid is None:
        detail = f"should be a pod of namespace '{context.namespace}', which has none of that name"
        yield invalid(_NAME, lookup.name, detail)
    elif named is not None and named.uid == lookup.uid and (reason := _why_not_evictable(named)):
        yield invalid(_NAME, lookup.name, f"should be a pod that {reason}")


def _why_not_evictable(live: LivePod) -> str:
    """Say why the pod is a bad target, completing "should be a pod that"; "" if it is fine."""
    if live.is_terminal:
        return "still runs; its phase is Succeeded or Failed"
    if live.is_grouped:
        return "belongs to no PodGroup; evict the group instead"
    if live.is_mirror:
        return "is not a static pod; remove its manifest from the node instead"
    if live.is_daemon:
        return "no DaemonSet controls, which would replace it on the same node"
    return ""


RULE: Rule[EvictionRequest] = Rule(
    name="target-exists",
    doc=__doc__,
    reads=("spec.target",),
    create=_check,
    asks=_lookups,
    guard=True,
    enforcement=Enforcement.WARN,
)
