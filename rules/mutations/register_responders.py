"""A new pod gets the responders of the policies that select it.

The pod's own entries come first, then ResponderPolicies, then ClusterResponderPolicies, each by
name. The first entry for a name sets its priority, and entries beyond the limit of ten are dropped.
Mirror pods, PodGroup pods and pods with an unreadable annotation are skipped. In CRD mode, a list
in ``spec.evictionResponders`` is also copied to the annotation, because the API server drops it.

Why: a platform team can protect other teams' pods without changing their charts.
Source: Usher's own mutation; see docs/policies.md.
Before: a pod with the label app: db
After: the same with spec.evictionResponders: [{name: db.acme.io/failover, priority: 10000}]
"""

from collections.abc import Iterator
from typing import Any, Final

from msgspec import to_builtins

from rules.field import Path
from rules.model.api import MAX_POD_RESPONDERS, MIRROR_ANNOTATION, RESPONDERS_ANNOTATION, Pod
from rules.model.decode import load
from rules.model.facts import (
    CLUSTER_POLICIES,
    NATIVE_RESPONDERS,
    Lookup,
    NamespaceLabels,
    PoliciesLookup,
)
from rules.model.policies import policy_selects_pod, registered_responders
from rules.model.request import Operation
from rules.pod.responder_lists import responder_lists
from rules.rule_parts.mutation import ApiMode, FieldChange, Mutation, MutationContext
from rules.rule_parts.patch import Document, compact_json

_FIELD: Final = ("spec", "evictionResponders")
_ANNOTATION: Final = ("metadata", "annotations", RESPONDERS_ANNOTATION)


def _lookups(new: Pod, *, setting: MutationContext) -> Iterator[Lookup]:
    if not _may_have_responders(new):
        return
    yield PoliciesLookup(setting.namespace)
    yield CLUSTER_POLICIES
    yield NamespaceLabels(setting.namespace)
    if setting.mode == ApiMode.AUTO:
        yield NATIVE_RESPONDERS


def _mutate(
    new: Pod, document: Document, *, old: None, setting: MutationContext
) -> FieldChange | None:
    if not _may_have_responders(new):
        return None
    native, annotated = responder_lists(new, Path())
    if native.responders:
        own_entries = list(document["spec"]["evictionResponders"])
    elif annotated.problem is None:
        own_entries = load(new.metadata.annotations.get(RESPONDERS_ANNOTATION, "[]").encode())
    else:
        return None
    own_names = [responder.name for responder in native.responders or annotated.responders]
    wanted = list(_responders_from_policies(new, own_names, setting))
    room = max(MAX_POD_RESPONDERS - len(own_entries), 0)
    added, left_out = wanted[:room], wanted[room:]
    if not added:
        return None
    responders = own_entries + [entry for _, entry in added]
    note = ", ".join(f"{entry['name']} ({source})" for source, entry in added)
    if left_out:
        note += f"; no room for {', '.join(entry['name'] for _, entry in left_out)}"
    if native.responders or _uses_native_api(setting):
        return FieldChange(_FIELD, responders, f"{'.'.join(_FIELD)}: {note}")
    return FieldChange(_ANNOTATION, compact_json(responders), f"{RESPONDERS_ANNOTATION}: {note}")


def _copy_field_to_annotation(
    new: Pod, document: Document, *, old: None, setting: MutationContext
) -> FieldChange | None:
    """Kubernetes 1.37 shows the field to mutating webhooks even if its feature gate is off."""
    native, annotated = responder_lists(new, Path())
    if not native.responders or annotated.problem or not _may_have_responders(new):
        return None
    if _uses_native_api(setting) or not any(_responders_from_policies(new, [], setting)):
        return None
    names = {each.name for each in native.responders}
    if names <= {each.name for each in annotated.responders}:
        return None
    only_annotated = [to_builtins(each) for each in annotated.responders if each.name not in names]
    responders = [*document["spec"]["evictionResponders"], *only_annotated]
    note = f"{RESPONDERS_ANNOTATION}: the entries of {'.'.join(_FIELD)}"
    return FieldChange(_ANNOTATION, compact_json(responders), note)


def _may_have_responders(pod: Pod) -> bool:
    return pod.spec.scheduling_group is None and MIRROR_ANNOTATION not in pod.metadata.annotations


def _responders_from_policies(
    pod: Pod, own_names: list[str], context: MutationContext
) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield (policy, responder) for each responder that the matching policies add to ``pod``."""
    facts, taken = context.facts, set(own_names)
    namespace_labels = facts.labels(NamespaceLabels(context.namespace))
    policies = facts.policies(PoliciesLookup(context.namespace)) + facts.policies(CLUSTER_POLICIES)
    for policy in policies:
        if not policy_selects_pod(policy, pod.metadata.labels, namespace_labels):
            continue
        source = f"{type(policy).__name__} {policy.metadata.name}"
        for responder in registered_responders(policy.spec):
            if responder.name not in taken:
                taken.add(responder.name)
                yield source, {"name": responder.name, "priority": responder.priority}


def _uses_native_api(context: MutationContext) -> bool:
    if context.mode == ApiMode.AUTO:
        return context.facts.has_native_api(NATIVE_RESPONDERS)
    return context.mode == ApiMode.NATIVE


MUTATION: Mutation[Pod] = Mutation(
    name="register-responders",
    doc=__doc__,
    kind=Pod,
    operation=Operation.CREATE,
    amend=_mutate,
    asks=_lookups,
    follow_up=_copy_field_to_annotation,
)
