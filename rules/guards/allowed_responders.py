"""A responder's name and priority should fit the ``allowed-responders`` table, or a grant.

The most specific key applies: the name, then ``DOMAIN/*``, then ``*``. A name that no key matches
is a violation. An empty table allows everything, and Usher's own responders are always allowed.
The guard judges new pods, workloads and ResponderPolicies, and each update that changes the list of
a pod template or a ResponderPolicy. It does not judge what a ClusterResponderPolicy adds to a pod.

A grant in ``responder-grants`` allows more in its namespaces, optionally only for some pod labels
and until a date. An update may not drop the labels that a needed grant requires. From 14 days
before a grant's end, an object that needs it gets a warning. After the end, that object is a
violation, but one with a controller only gets a warning until the grant is removed.

Why: a tenant could run its responder ahead of the platform's, or list names that nothing serves.
Source: Usher's own guard; see docs/guards.md.
Admitted: {name: db.acme.io/failover, priority: 10000}, under the table {"*": 1000-49999}
Refused: the same with priority 50000
"""

from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Final, NamedTuple

from msgspec.structs import replace

from rules.field import ErrorType, FieldError, Path, invalid
from rules.model.api import EvictionResponder, Pod
from rules.model.facts import CLUSTER_POLICIES, Lookup, NamespaceLabels
from rules.model.policies import (
    SURGE_RESPONDER,
    WAIT_RESPONDER,
    ClusterResponderPolicy,
    LabelSelector,
    Operator,
    ResponderPolicy,
    selector_matches,
)
from rules.pod.responder_lists import own_responder_count, responder_lists
from rules.rule import Advisory, Context, Enforcement, Rule
from rules.rule_parts.grants import Grant, GrantState, matching_key, table_allows
from rules.text.times import format_time

type _Declaring = Pod | ResponderPolicy

_BUILT_IN: Final = (SURGE_RESPONDER, WAIT_RESPONDER)
_POLICY_LIST: Final = Path("spec.responders")
_MAY_BE_ADDED: Final = "look for it in the namespace's ResponderPolicies"
_EXTEND: Final = "change the responder, or ask the cluster's owner to extend the grant"


class EndingGrant(Advisory, frozen=True, gc=False, kw_only=True):
    """A warning about a responder whose grant expires soon, or has expired."""

    responder: str
    grant: Grant


def describe_end(grant: Grant, now: datetime) -> str:
    verb = "expired" if grant.state(now) is GrantState.EXPIRED else "expires"
    return f'the grant "{grant.name}", which {verb} at {format_time(grant.until)}'


class _Entry(NamedTuple):
    """A responder in a list."""

    responder: EvictionResponder
    list_path: Path
    position: int
    is_new: bool
    """Whether the write sets or changes the list."""

    @property
    def path(self) -> Path:
        return self.list_path.at(self.position)


class _Misfit(NamedTuple):
    """A responder that neither the table nor a lasting grant allows."""

    responder: EvictionResponder
    error: FieldError
    may_be_added: bool
    """Whether the pod says that a policy has added it. A tenant can write that too."""


def _lookups(new: _Declaring, *, old: _Declaring | None, context: Context) -> Iterator[Lookup]:
    """Ask only if the verdict depends on the policies, so that other writes are judged offline."""
    if _own_count(new, context) is None:
        return
    misfits = [each for each in _misfits(new, old, context) if not isinstance(each.error, Advisory)]
    if misfits and all(each.may_be_added for each in misfits):
        yield CLUSTER_POLICIES
        yield NamespaceLabels(context.namespace)


def _check(new: _Declaring, *, old: _Declaring | None, context: Context) -> Iterator[FieldError]:
    misfits = list(_misfits(new, old, context))
    own_errors = [each.error for each in misfits if not each.may_be_added]
    yield from own_errors
    added = [each for each in misfits if each.may_be_added]
    if added and all(isinstance(error, Advisory) for error in own_errors):
        exempt = set(_cluster_policy_responders(context))
        for each in added:
            if each.responder not in exempt:
                yield replace(each.error, detail=f"{each.error.detail}; {_MAY_BE_ADDED}")


def _misfits(new: _Declaring, old: _Declaring | None, context: Context) -> Iterator[_Misfit]:
    if not context.allowed_responders:
        return
    own_count = _own_count(new, context)
    for entry in _entries(new, old, context.root):
        responder = entry.responder
        if responder.name in _BUILT_IN or table_allows(context.allowed_responders, responder):
            continue
        if error := _error(entry, new, old, context):
            yield _Misfit(responder, error, own_count is not None and entry.position >= own_count)


def _own_count(new: _Declaring, context: Context) -> int | None:
    """Return how many responders are the pod's own, or None if no policy can have added any."""
    return own_responder_count(new) if isinstance(new, Pod) and context.adds_responders else None


def _entries(new: _Declaring, old: _Declaring | None, root: Path) -> Iterator[_Entry]:
    if isinstance(new, Pod) and old is not None and not root:
        return  # a running pod's responders cannot change
    stored = _lists(old, root) if old is not None else {}
    for path, responders in _lists(new, root).items():
        is_new = responders != stored.get(path)
        for position, responder in enumerate(responders):
            yield _Entry(responder, path, position, is_new)


def _lists(subject: _Declaring, root: Path) -> dict[Path, tuple[EvictionResponder, ...]]:
    if isinstance(subject, Pod):
        return {each.path: each.responders for each in responder_lists(subject, root)}
    return {_POLICY_LIST: subject.spec.responders}


def _error(
    entry: _Entry, new: _Declaring, old: _Declaring | None, context: Context
) -> FieldError | None:
    """Judge a responder that the table does not allow."""

    def grant_for(subject: _Declaring) -> Grant | None:
        return context.grants.allowing(entry.responder, context.namespace, _pod_labels(subject))

    if grant := grant_for(new):
        return _expiry_error(entry, grant, new, context) if entry.is_new else None
    if old is not None and not entry.is_new:
        # If an update could drop a grant's labels, its rollout would get no new pods.
        lost = grant_for(old)
        return _table_error(entry, context, lost) if lost else None
    similar = context.grants.first_naming(entry.responder.name, context.namespace)
    return _table_error(entry, context, similar)


def _pod_labels(subject: _Declaring) -> Mapping[str, str]:
    """Return a pod's labels, or those that every pod of a policy has."""
    if isinstance(subject, Pod):
        return subject.metadata.labels
    selector = subject.spec.pod_selector or LabelSelector()
    required = {
        each.key: each.values[0]
        for each in selector.match_expressions
        if each.operator == Operator.IN and len(set(each.values)) == 1
    }
    return required | selector.match_labels


def _expiry_error(
    entry: _Entry, grant: Grant, new: _Declaring, context: Context
) -> FieldError | None:
    state = grant.state(context.now)
    if state is GrantState.VALID:
        return None
    name, path = entry.responder.name, entry.path.child("name")
    detail = f"needs {describe_end(grant, context.now)}; {_EXTEND}"
    if state is GrantState.EXPIRED and not _has_controller(new, context):
        return invalid(path, name, detail)
    return EndingGrant(ErrorType.INVALID, path, f"{name} {detail}", responder=name, grant=grant)


def _has_controller(new: _Declaring, context: Context) -> bool:
    """The owner references of a pod template have no effect, so they do not count."""
    owners = () if context.root else new.metadata.owner_references
    return context.has_controller or any(each.controller for each in owners)


def _table_error(entry: _Entry, context: Context, similar: Grant | None) -> FieldError:
    """``similar`` is a grant for the responder's name that does not allow this entry."""
    name, table = entry.responder.name, context.allowed_responders
    hint = ""
    if similar:
        hint = f"; {_describe_terms(similar, name)}"
    elif context.grants.by_name and not context.namespace:
        hint = "; no grant applies to an object without a namespace"
    key = matching_key(table, name)
    if key is None:
        detail = "should match a key of the cluster's allowed responders; ask its owner to add one"
        return invalid(entry.path.child("name"), name, detail + hint)
    detail = f'should be in the range {table[key]} for {name}, by the cluster\'s key "{key}"'
    return invalid(entry.path.child("priority"), entry.responder.priority, detail + hint)


def _describe_terms(grant: Grant, name: str) -> str:
    priorities = grant.responders[matching_key(grant.responders, name) or ""]
    terms = f'the grant "{grant.name}" allows it only in the range {priorities}'
    labels = ",".join(f"{key}={value}" for key, value in grant.pod_labels.items())
    return f"{terms}, for pods with the labels {labels}" if labels else terms


def _cluster_policy_responders(context: Context) -> Iterator[EvictionResponder]:
    """Ignore pod selectors: a later webhook may change the labels, and a tenant chooses them."""
    if CLUSTER_POLICIES not in context.facts.answers:
        return  # A warning about a grant is not worth a lookup.
    labels = context.facts.labels(NamespaceLabels(context.namespace))
    for policy in context.facts.policies(CLUSTER_POLICIES):
        if isinstance(policy, ClusterResponderPolicy) and selector_matches(
            policy.spec.namespace_selector, labels
        ):
            yield from policy.spec.responders


RULE: Rule[_Declaring] = Rule(
    name="allowed-responders",
    doc=__doc__,
    reads=(
        "spec.evictionResponders",
        "metadata.annotations",
        "metadata.labels",
        "metadata.ownerReferences",
        "spec.responders",
        "spec.podSelector",
    ),
    create=_check,
    update=_check,
    asks=_lookups,
    guard=True,
    enforcement=Enforcement.WARN,
)
