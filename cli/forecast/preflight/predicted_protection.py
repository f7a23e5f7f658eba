"""Predict how ``wait.keepAvailable`` protects a pod's workload."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from cli.forecast.objects.storage import PersistentVolume
from cli.forecast.preflight.check import PreflightContext
from drain.disruption.ties import is_tied
from drain.disruption.workload_protection import (
    choose_protection,
    counts_as_replica,
    free_places,
    has_one_pod_per_template,
    is_service,
    may_leave_to_pdb,
    opts_out_of_surge,
)
from drain.hold.conditions import policy_waits
from drain.hold.pod_view import observe_pod
from drain.hold.unready import may_be_unready_from_drain
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from drain.sizes import Sizes, compute_sizes
from rules.model.hold_record import ConditionKind, Protection
from rules.model.policies import AnyPolicy

_SEVERAL: Final = 2
"""The size to assume for a workload whose pods have not been listed."""


def with_workload_sizes(context: PreflightContext, pods: Iterable[Pod]) -> PreflightContext:
    """Count the replicas among ``pods``, which must be all pods of their namespaces."""
    replicas = [
        pod
        for pod in pods
        if is_service(pod.workload, pod.spec.restart_policy)
        and counts_as_replica(
            pod.workload, is_terminating=pod.is_terminating, has_ended=pod.has_ended
        )
    ]
    ready = (pod for pod in replicas if pod.is_active and not pod.is_unready)
    controllers = defaultdict(list)
    for pod in replicas:
        controllers[pod.workload_key].append(pod.controller)
    return replace(
        context,
        may_be_single=frozenset(
            key for key, each in controllers.items() if has_one_pod_per_template(key.name, each)
        ),
        workload_sizes=Counter(pod.workload_key for pod in replicas),
        ready_counts=Counter(pod.workload_key for pod in ready),
    )


def with_tied_pods(
    context: PreflightContext,
    pods: Iterable[Pod],
    volumes: Mapping[tuple[str, str], PersistentVolume],
) -> PreflightContext:
    """``volumes`` has the PersistentVolume of each claim, by the claim's namespace and name."""
    tied = set()
    for pod in pods:
        spec, found = pod.spec, (volumes.get((pod.metadata.namespace, c)) for c in pod.claims)
        own = [volume.spec for volume in found if volume]
        if spec.node_name and is_tied(spec.node_name, spec.node_selector, spec.affinity, own):
            tied.add(pod.key)
    return replace(context, tied=frozenset(tied))


def keeps_available(policy: AnyPolicy) -> bool:
    return any(ConditionKind.AVAILABILITY in wait.kinds for wait in policy_waits([policy]))


def is_serving(pod: Pod, context: PreflightContext) -> bool:
    """Whether the pod is a replica that is ready, or that a running drain may have made unready."""
    if pod.is_ready:
        return is_service(pod.workload, pod.spec.restart_policy)
    if (unready := observe_pod(pod).unready) is None:
        return False
    hold = context.holds.get(pod.metadata.uid)
    workload_holds = (
        each
        for each in context.holds.values()
        if Key(each.metadata.namespace, each.status.workload.name) == pod.workload_key
    )
    return may_be_unready_from_drain(unready, hold, workload_holds)


def predict_protection(
    pod: Pod, context: PreflightContext, pdbs: Sequence[Pdb] | None = None
) -> Protection:
    """Return what ``keepAvailable`` would do for the pod, if a policy with it selected the pod.

    Passing its ``pdbs`` saves the search for them.
    """
    if not is_serving(pod, context):
        return Protection.NONE
    has_surge = context.settings.has_surge and not context.settings.is_standing_down
    pdbs = context.pdbs_of(pod) if pdbs is None else pdbs
    may_be_single = pod.workload_key in context.may_be_single
    keys = {
        Key(each.metadata.namespace, each.metadata.name)
        for each in pdbs
        if may_leave_to_pdb(each, may_be_single=may_be_single)
    }
    return choose_protection(
        pod.workload,
        _sizes(pod.workload_key, context).expected,
        has_pdb=bool(keys - context.shared_pdbs),
        has_surge=has_surge and not opts_out_of_surge(pod.metadata.labels),
    )


def predict_free_places(workload: Key, context: PreflightContext) -> int:
    """Count the pods that a workload can spare when the drain begins.

    The extra pods of a rollout take no place.
    """
    if workload not in context.workload_sizes:
        return free_places(_SEVERAL, _SEVERAL)
    return free_places(_sizes(workload, context).wanted, context.ready_counts.get(workload, 0))


def _sizes(workload: Key, context: PreflightContext) -> Sizes:
    existing = context.workload_sizes.get(workload, _SEVERAL)
    return compute_sizes(existing, scale=context.desired_replicas.get(workload))
