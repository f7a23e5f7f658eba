"""The name and UID of a new object's target must belong to the same pod.

If no pod has either, ``target-exists`` warns instead. A controller may create an Eviction for a pod
that was replaced, to tell its requesters that it is gone.

Why: some clients use the name and others the UID. A mismatch would let permission for one pod evict
another, or let a running pod be reported as gone.
Source: Usher's own guard.
Admitted: a target with the name and the UID of one pod
Refused: a target with the name of one pod and the UID of another; the UID of a pod under a name
  that no pod has
Example:
    # spec.target.pod.uid: Invalid value: "9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11": must be
    # '4f8c2d1e-0b7a-4c39-8e55-3a6d9b1c7f02', the UID of the pod that has this name now
    apiVersion: lifecycle.k8s.io/v1alpha1
    kind: EvictionRequest
    metadata: {name: drain-db-0, namespace: db}
    spec:
      requester: nodes.acme.io/drain
      intent: Eviction
      target:
        pod:
          name: db-0
          uid: 4f8c2d1e-0b7a-4c39-8e55-3a6d9b1c7f02 # kubectl get pod db-0 -o yaml
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, invalid
from rules.model.api import Eviction, EvictionRequest
from rules.model.facts import Lookup, target_lookup
from rules.rule import Context, Rule

_FIELD = Path("spec.target.pod")


def _lookups(new: Eviction | EvictionRequest, *, old: None, context: Context) -> Iterator[Lookup]:
    if (lookup := target_lookup(new.spec.target.pod, context.namespace)) is not None:
        yield lookup


def _check(new: Eviction | EvictionRequest, *, old: None, context: Context) -> Iterator[FieldError]:
    if (lookup := target_lookup(new.spec.target.pod, context.namespace)) is None:
        return
    by_name, by_uid = context.facts.target_pods(lookup)
    if by_uid is None and isinstance(new, Eviction) and context.caller.is_controller:
        return
    if by_name is not None and by_name.uid != lookup.uid:
        detail = f"must be '{by_name.uid}', the UID of the pod that has this name now"
        if by_uid is not None:
            detail += f"; this one is that of pod '{by_uid.name}'"
        yield invalid(_FIELD.child("uid"), lookup.uid, detail)
    elif by_name is None and by_uid is not None:
        detail = f"must be '{by_uid.name}', the name of the pod with this UID"
        yield invalid(_FIELD.child("name"), lookup.name, detail)


RULE: Rule[Eviction | EvictionRequest] = Rule(
    name="target-pair",
    doc=__doc__,
    reads=("spec.target",),
    create=_check,
    asks=_lookups,
    guard=True,
)
