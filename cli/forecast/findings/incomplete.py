"""What the report could not check."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final

from cli.connection.unreadable import UnreadableObject
from cli.forecast.finding import Findings, Occurrence
from cli.forecast.objects.pdb_index import pdb_key
from cli.forecast.prediction.delays import delayed_pods
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.pods import PodForecast, is_kept_by_pdb, subject_of
from cli.forecast.prediction.webhooks import covers_pod, required_pod_webhooks, subject_of_webhook
from cli.forecast.preflight.denials import UNKNOWN_SETTINGS
from cli.forecast.scheduling.replacements import Shortage
from cli.forecast.state import ClusterState
from drain.objects.key import Key
from drain.objects.pod import Pod

_REPORT: Final = "This report"
ROOM: Final = "Free room"
_ASK: Final = "ask an administrator for it; the chart's ClusterRole usher-checker has all"
_TOPICS: Final = {
    "pods": "any workload",
    "pods/eviction": "whether the gate answers",
    "poddisruptionbudgets": "which PDBs block the drain",
    "responderpolicies": "which pods a namespace's policy holds",
    "clusterresponderpolicies": "which pods a cluster-wide policy holds",
    "namespaces": "which namespaces the policies and webhooks select",
    "mutatingwebhookconfigurations": "which namespaces the gate selects",
    "validatingwebhookconfigurations": "which namespaces the gate selects",
    "validatingadmissionpolicies": "what an admission policy denies",
    "validatingadmissionpolicybindings": "what an admission policy denies",
    "configmaps": "whether a surge was lost",
    "leases": "whether responders start",
    "nodes": "which pods fit another node",
    "persistentvolumes": "which nodes can mount a pod's volume",
    "persistentvolumeclaims": "whether a replacement still has its claim",
    "csinodes": "which nodes can attach a pod's volume",
    "replicasets": "what a replacement requests",
    "cronjobs": "whether Usher admits a CronJob's pods",
    "deployments": "whether surge can start a second pod",
    "horizontalpodautoscalers": "whether surge can start a second pod",
    "resourcequotas": "whether a quota admits a second pod or a hold",
    "services": "which workloads need a readiness probe, or serve a webhook",
}
"""The main thing that depends on each resource."""
_STORAGE: Final = ("persistentvolumes", "persistentvolumeclaims", "csinodes")
_MAKE_SURE: Final = "make sure that a replacement can start elsewhere"
_AWAITED: Final = "The drain would wait for its replacement"
_FIX_SETTINGS: Final = (
    "finish Usher's rollout, or correct the annotation "
    "(docs/validate-and-audit.md#use-the-clusters-settings)"
)
FINDINGS: Final = Findings()


def _without(permissions: Mapping[str, str]) -> Iterator[Occurrence]:
    for permission, resource in permissions.items():
        message = f"is incomplete without the permission to {permission}"
        if topic := _TOPICS.get(resource):
            message += f", so it cannot judge {topic}"
        yield Occurrence(_REPORT, message, _ASK)


@FINDINGS.problem("missing-permission")
def _missing_permissions(forecast: Forecast) -> Iterator[Occurrence]:
    """The report is incomplete, because you lack a permission that the command needs.

    Remedy: Ask for the permission that the report names. The chart's ClusterRole `usher-checker`
    has all of them.
    """
    return _without(forecast.state.missing_permissions)


@FINDINGS.problem("unreadable-object")
def _unreadable_objects(forecast: Forecast) -> Iterator[Occurrence]:
    """The report is incomplete, because a stored object has a value that Usher cannot decode.

    Remedy: Correct the field that the report names. Delete the object only if no pod needs it for
    its protection or its work.
    """
    for each in forecast.state.unreadable:
        if not each.namespace or forecast.state.is_reported(each.namespace):
            yield _unreadable(each)


def _unreadable(found: UnreadableObject) -> Occurrence:
    message = f"cannot be read, so this report leaves it out: {found.error}"
    return Occurrence(found.subject, message, "correct that field")


def _unchecked_room(forecast: Forecast) -> Iterator[Occurrence]:
    if permission := forecast.state.room_doubt:
        yield Occurrence(ROOM, f"was not checked without the permission to {permission}", _ASK)
    remedy = "make sure that the autoscaler can add a node"
    shortages = (each.shortage for each in forecast.strandings.values())
    if forecast.room.victims or any(map(_needs_new_node, shortages)):
        for doubt in forecast.room.autoscaler_doubts:
            message = f"was not checked on nodes that an autoscaler may add, because {doubt}"
            yield Occurrence(ROOM, message, remedy)


@FINDINGS.problem("unchecked-replacement")
def _unchecked_awaited_replacements(forecast: Forecast) -> Iterator[Occurrence]:
    """A PDB or a policy would wait for a replacement that the command could not check.

    For example, the pod has pod affinity or a custom scheduler, or you may not list nodes.

    Remedy: Get the missing permission. Or make sure yourself that the replacement can start on
    another node, and then pass `--ignore unchecked-replacement=SUBJECT`.
    See docs/check.md#pods-that-fit-no-other-node.
    """
    awaited = _awaited_pods(forecast)
    remedy = f"{_MAKE_SURE}, and then pass --ignore unchecked-replacement"
    for pod, reason in forecast.room.doubts:
        if pod.key in awaited:
            yield Occurrence(subject_of(pod), f"{reason}. {_AWAITED}", remedy)
    for each in awaited.values():
        if permission := _missing_for_replacement(each.pod, forecast.state):
            message = f"was not checked without the permission to {permission}. {_AWAITED}"
            yield Occurrence(each.subject, message, _ASK)


def _missing_for_replacement(pod: Pod, state: ClusterState) -> str:
    """Return a missing permission without which it is unknown where a replacement fits, or ""."""
    needed = {"nodes", "replicasets", *(_STORAGE if pod.claims else ())}
    missing = (name for name, resource in state.unchecked.items() if resource in needed)
    return next(missing, state.room_doubt)


def _unchecked_replacements(forecast: Forecast) -> Iterator[Occurrence]:
    awaited = _awaited_pods(forecast)
    for pod, reason in forecast.room.doubts:
        if pod.key not in awaited:
            yield Occurrence(subject_of(pod), reason, _MAKE_SURE)
    # A field that is new in Kubernetes may also take room, or keep other pods out.
    named = {subject_of(pod) for pod, _ in forecast.room.doubts}
    for pod in (each for each in forecast.state.pods if each.gaps and each.is_active):
        for gap in (each for each in pod.gaps if each.is_unknown and subject_of(pod) not in named):
            message = f"was not checked beside a pod that {gap.text}"
            yield Occurrence(ROOM, message, "upgrade the usher command")


def _needs_new_node(shortage: Shortage) -> bool:
    is_replaced = shortage.most > 0 and shortage.pods[0].controller is not None
    return is_replaced and not (shortage.need.is_pinned or shortage.predecessor)


@FINDINGS.note("not-checked")
def _skipped_checks(forecast: Forecast) -> Iterator[Occurrence]:
    """The command skipped a check, and says why.

    For example, a pod has pod affinity, but the drain does not wait for its replacement. Or you may
    not read an object that only this check needs.

    Remedy: Get the missing permission, or check the named point yourself before you drain.
    See docs/check.md#assumptions-of-the-forecast.
    """
    state = forecast.state
    yield from _without(state.unchecked)
    for found in state.unreadable:
        if found.namespace and not state.is_reported(found.namespace):
            yield _unreadable(found)
    yield from _unchecked_room(forecast)
    yield from _unchecked_replacements(forecast)
    if state.upstream_doubt:
        yield Occurrence(
            _REPORT,
            f"assumes that Kubernetes' own eviction controller is off ({state.upstream_doubt})",
            "check the flags of kube-controller-manager, or ask your provider "
            "(docs/native-api.md#kubernetes-own-eviction-controller)",
        )
    for each in forecast.evictions:
        if state.webhooks is not None and each.pod.key in state.context.unchecked_replacements:
            yield Occurrence(
                each.subject,
                f"has responders that a guard may deny in its replacements: {UNKNOWN_SETTINGS}",
                _FIX_SETTINGS,
            )
    for subject in () if forecast.selection else state.unchecked_cron_jobs:
        message = f"has responders that a guard may deny in its pods: {UNKNOWN_SETTINGS}"
        yield Occurrence(subject, message, _FIX_SETTINGS)
    for webhook in (each for each in required_pod_webhooks(state) if each.service is None):
        is_covering = any(covers_pod(webhook, each.pod, state) for each in forecast.evictions)
        if is_covering and not webhook.is_beside_api_server:
            yield Occurrence(
                subject_of_webhook(webhook),
                "must admit new pods, and has a URL that does not show where it runs. It may block "
                "its own replacements",
                "if it runs on these nodes, make sure that it does not cover its own pods",
            )


def _awaited_pods(forecast: Forecast) -> dict[Key, PodForecast]:
    """Return the pods for whose replacements a PDB, ``keepAvailable`` or surge holds the drain."""
    context, is_pool = forecast.state.context, bool(forecast.selection)
    found = list(delayed_pods(forecast.evictions, forecast.state, is_pool=is_pool))
    sharing_pdb = defaultdict[tuple[Key, str], list[PodForecast]](list)
    for each in forecast.evictions:
        if each.has_surge and not context.surge_gives_up_early(each.pod.workload_key):
            found.append(each)
        if each.waits_for_replacements and not each.pod.is_unready:
            drain = "" if is_pool else each.pod.spec.node_name
            for pdb in each.result.budgets:
                sharing_pdb[pdb_key(pdb), drain].append(each)
    for pods in filter(is_kept_by_pdb, sharing_pdb.values()):
        found += pods
    return {each.pod.key: each for each in found}
