"""Read what decides whether Usher admits the replacements of drained pods.

This takes at most one list of each kind, and one dry run. If guards on pods have modes for single
namespaces, each namespace that violates such a guard takes another dry run.
"""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from cli._cluster.unreadable import list_readable, read_each
from cli._forecast.objects.pods import DrainedPod
from cli._forecast.preflight.check import PreflightContext
from cli._forecast.preflight.denials import (
    Candidate,
    depends_on_namespace,
    find_candidates,
    find_denials,
    find_gate_denials,
    find_unchecked,
    gets_replacement,
)
from cli._forecast.preflight.templates import PodOwner, Templates, owner_resource
from cli._forecast.state import GATE_WEBHOOKS
from cluster._installation.registration.webhooks import POD_WEBHOOK, Webhook, WebhookConfiguration
from cluster._reads import if_permitted
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.resources import VALIDATING_CONFIGURATIONS, Resource
from rules._admission.prediction import PodAdmission, read_pod_admission
from rules.decode import Encoded, decode
from rules.policies import selector_matches

_ANY_POD: Final = (Webhook(POD_WEBHOOK),)


async def with_denied_replacements(
    cluster: Cluster,
    context: PreflightContext,
    pods: Iterable[DrainedPod],
    denials: list[Forbidden],
    templates: Templates | None = None,
) -> PreflightContext:
    """Add the denied and the unchecked replacements. Add missing permissions to ``denials``."""
    replaced = [pod for pod in pods if gets_replacement(pod)]
    if not replaced:
        return context
    read = list_readable(cluster, VALIDATING_CONFIGURATIONS, WebhookConfiguration)
    configurations = await if_permitted(read, denials)
    if configurations is None:
        unknown = find_candidates(replaced, Templates(), _ANY_POD, context)
        return replace(context, unchecked_replacements=find_unchecked(unknown))
    webhooks = [webhook for each in configurations for webhook in each.webhooks]
    pod_webhooks = [each for each in webhooks if each.name == POD_WEBHOOK]
    covered = [pod for pod in replaced if _selects(pod_webhooks, pod.metadata.namespace, context)]
    templates = templates or await read_templates(cluster, covered, denials)
    candidates = list(find_candidates(covered, templates, pod_webhooks, context))
    copies = list(find_candidates(covered, Templates(), pod_webhooks, context))
    if not candidates and not copies:
        return context
    ask_gate = partial(_ask_gate, cluster, webhooks, context, denials)
    return await _with_predictions(context, candidates, copies, ask_gate)


async def _with_predictions(
    context: PreflightContext,
    candidates: Iterable[Candidate],
    copies: Iterable[Candidate],
    ask_gate: Callable[[Sequence[str]], Awaitable[PodAdmission | None]],
) -> PreflightContext:
    """``candidates`` come from the templates, and ``copies`` from the running pods."""
    candidates_in, copies_in = _by_namespace(candidates), _by_namespace(copies)
    namespaces = sorted({*candidates_in, *copies_in})
    shared = await ask_gate([*namespaces, "default", *context.namespace_labels])
    denied, held, unknown = {}, {}, []
    for namespace in namespaces:
        pods = [*candidates_in[namespace], *copies_in[namespace]]
        needs_own = shared is not None and depends_on_namespace(pods, shared, context)
        admission = await ask_gate([namespace]) if needs_own else shared
        denied.update(find_denials(candidates_in[namespace], admission, context))
        held.update(find_gate_denials(copies_in[namespace], admission, context))
        if admission is None:
            unknown.extend(candidates_in[namespace])
    unchecked = find_unchecked(unknown).difference(denied)
    return replace(
        context, denied_replacements=denied, gate_denials=held, unchecked_replacements=unchecked
    )


def _by_namespace(candidates: Iterable[Candidate]) -> defaultdict[str, list[Candidate]]:
    grouped = defaultdict[str, list[Candidate]](list)
    for each in candidates:
        grouped[each.evicted.metadata.namespace].append(each)
    return grouped


def _selects(webhooks: Iterable[Webhook], namespace: str, context: PreflightContext) -> bool:
    labels = context.labels_of(namespace)
    return any(selector_matches(each.namespace_selector, labels) for each in webhooks)


async def read_templates(
    cluster: Cluster, pods: Collection[DrainedPod], denials: list[Forbidden]
) -> Templates:
    namespaces = {pod.metadata.namespace for pod in pods}
    namespace = namespaces.pop() if len(namespaces) == 1 else ""
    uids = {pod.controller.uid for pod in pods if pod.controller}

    def read_owner(document: Encoded) -> PodOwner | None:
        """Most ReplicaSets are a Deployment's history, and are not worth their memory."""
        owner = decode(PodOwner, document)
        if not (owner.spec.replicas or owner.metadata.uid in uids):
            return None
        decode(DrainedPod, owner.spec.template)  # fail here, where the owner can be named
        return owner

    async def list_owners(resource: Resource) -> list[PodOwner]:
        return [each async for each in read_each(cluster, resource, read_owner, namespace) if each]

    owners: list[PodOwner] = []
    for resource in dict.fromkeys(filter(None, map(owner_resource, pods))):
        owners += await if_permitted(list_owners(resource), denials) or ()
    return Templates(owners)


async def _ask_gate(
    cluster: Cluster,
    webhooks: Iterable[Webhook],
    context: PreflightContext,
    denials: list[Forbidden],
    namespaces: Sequence[str],
) -> PodAdmission | None:
    """Return the webhook's settings in the first of ``namespaces`` that has the gate.

    Return None if there is none, or if the gate is unavailable.
    """
    gates = [each for each in webhooks if each.name in GATE_WEBHOOKS]
    for namespace in namespaces:
        if _selects(gates, namespace, context):
            warnings = await if_permitted(cluster.eviction_warnings(namespace), denials)
            return read_pod_admission(warnings or ())
    return None
