"""A responder's name and priority should fit the table in the ``allowed-responders`` setting.

The most specific key applies: the name, then ``DOMAIN/*``, then ``*``. A name that no key matches
is a violation. An empty table allows everything, and Usher's own responders are always allowed.
The guard judges new pods, workloads and ResponderPolicies, and each update that changes the list of
a pod template or a ResponderPolicy. It does not judge what a ClusterResponderPolicy adds to a pod.

Why: a tenant could run its responder ahead of the platform's, or list names that nothing serves.
Source: Usher's own guard; see docs/guards.md.
Admitted: {name: db.acme.io/failover, priority: 10000}, under the table {"*": 1000-49999}
Refused: the same with priority 50000
"""

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple, TypeAlias

from msgspec.structs import replace

from rules.field import FieldError, Path, invalid
from rules.model.api import EvictionResponder, Pod
from rules.model.facts import (
    CLUSTER_POLICIES,
    EVERY_NAME,
    Lookup,
    NamespaceLabels,
    rbac_resource_names,
)
from rules.model.policies import (
    SURGE_RESPONDER,
    WAIT_RESPONDER,
    ClusterResponderPolicy,
    ResponderPolicy,
    selector_matches,
)
from rules.pod.responder_lists import lists_for_new_pods, own_responder_count
from rules.rule import Context, Enforcement, PriorityRange, Rule

_Declaring: TypeAlias = Pod | ResponderPolicy

_BUILT_IN: Final = (SURGE_RESPONDER, WAIT_RESPONDER)
_POLICY_LIST: Final = Path("spec.responders")
_MAY_BE_ADDED: Final = "look for it in the namespace's ResponderPolicies"


class _Misfit(NamedTuple):
    """A responder that the table does not allow."""

    responder: EvictionResponder
    error: FieldError
    may_be_added: bool
    """Whether the pod says that a policy has added it. A tenant can write that too."""


def _lookups(new: _Declaring, *, old: _Declaring | None, context: Context) -> Iterator[Lookup]:
    """Ask only if the verdict depends on the policies, so that other writes are judged offline."""
    if _own_count(new, context) is None:
        return
    misfits = list(_misfits(new, old, context))
    if misfits and all(each.may_be_added for each in misfits):
        yield CLUSTER_POLICIES
        yield NamespaceLabels(context.namespace)


def _check(new: _Declaring, *, old: _Declaring | None, context: Context) -> Iterator[FieldError]:
    misfits = list(_misfits(new, old, context))
    if own_errors := [each.error for each in misfits if not each.may_be_added]:
        yield from own_errors
    elif misfits:
        granted = set(_cluster_policy_responders(context))
        for each in misfits:
            if each.responder not in granted:
                yield replace(each.error, detail=f"{each.error.detail}; {_MAY_BE_ADDED}")


def _misfits(new: _Declaring, old: _Declaring | None, context: Context) -> Iterator[_Misfit]:
    if not context.allowed_responders:
        return
    own_count = _own_count(new, context)
    for path, responders in _judged_lists(new, old, context.root):
        for position, responder in enumerate(responders):
            if error := _error(path, position, responder, context.allowed_responders):
                yield _Misfit(responder, error, own_count is not None and position >= own_count)


def _own_count(new: _Declaring, context: Context) -> int | None:
    """Return how many responders are the pod's own, or None if no policy can have added any."""
    return own_responder_count(new) if isinstance(new, Pod) and context.adds_responders else None


def _judged_lists(
    new: _Declaring, old: _Declaring | None, root: Path
) -> Iterator[tuple[Path, tuple[EvictionResponder, ...]]]:
    if isinstance(new, Pod):
        for declared in lists_for_new_pods(new, old if isinstance(old, Pod) else None, root):
            yield declared.path, declared.responders
    elif not isinstance(old, ResponderPolicy) or new.spec.responders != old.spec.responders:
        yield _POLICY_LIST, new.spec.responders


def _error(
    path: Path, position: int, responder: EvictionResponder, table: Mapping[str, PriorityRange]
) -> FieldError | None:
    name, priority = responder.name, responder.priority
    if name in _BUILT_IN:
        return None
    key = next((key for key in (*rbac_resource_names(name), EVERY_NAME) if key in table), None)
    if key is None:
        detail = "should match a key of the cluster's allowed responders; ask its owner to add one"
        return invalid(path.at(position).child("name"), name, detail)
    allowed = table[key]
    if priority is None or allowed.lowest <= priority <= allowed.highest:
        return None
    detail = f'should be in the range {allowed} for {name}, by the cluster\'s key "{key}"'
    return invalid(path.at(position).child("priority"), priority, detail)


def _cluster_policy_responders(context: Context) -> Iterator[EvictionResponder]:
    """Ignore pod selectors: a later webhook may change the labels, and a tenant chooses them."""
    labels = context.facts.labels(NamespaceLabels(context.namespace))
    for policy in context.facts.policies(CLUSTER_POLICIES):
        if isinstance(policy, ClusterResponderPolicy) and selector_matches(
            policy.spec.namespace_selector, labels
        ):
            yield from policy.spec.responders


RULE: Rule[_Declaring] = Rule(
    name="allowed-responders",
    doc=__doc__,
    reads=("spec.evictionResponders", "metadata.annotations", "spec.responders"),
    create=_check,
    update=_check,
    asks=_lookups,
    guard=True,
    enforcement=Enforcement.WARN,
)
