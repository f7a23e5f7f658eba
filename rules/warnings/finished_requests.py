"""Warns if a finished EvictionRequest is written again while another pod has its target's name.

Such a request evicts nothing more, but keeps its conditions. A script that applies it and waits for
``TargetEvicted`` would take the earlier pod's outcome for that of the pod that runs now.
"""

from collections.abc import Set as AbstractSet
from typing import NamedTuple

from rules.model.api import GROUP, EvictionRequest, PodReference
from rules.model.facts import Facts, FreshPodLookup, Lookup, Permission
from rules.model.lifecycle.request_metadata import wants_eviction
from rules.model.lifecycle.states import FINAL_CONDITIONS, is_condition_true
from rules.model.request import Operation, Request, User
from rules.rule_parts.callers import classify_caller


class FinishedRequest(NamedTuple):
    """A finished EvictionRequest that a user is writing again."""

    namespace: str
    name: str
    target: PodReference
    is_by_superuser: bool

    def needed_lookups(self) -> dict[Lookup, bool]:
        """Return the lookups for :meth:`warnings`. None of them is mandatory."""
        if self.is_by_superuser:
            return {self._pod_lookup: False}
        return {self._pod_lookup: False, self._permission: False}

    def warnings(self, facts: Facts) -> list[str]:
        if not self.needed_lookups().keys() <= facts.answers.keys():
            return []
        if not (self.is_by_superuser or facts.permits(self._permission)):
            return []
        pod = facts.pod(self._pod_lookup)
        if pod is None or pod.uid == self.target.uid:
            return []
        warning = (
            "this request has finished for an earlier pod, and does not evict the pod that is now "
            f"named '{self.target.name}'; to evict that one, run 'kubectl delete evictionrequest "
            f"{self.name} -n {self.namespace}', and create the request again for the new pod"
        )
        return [warning]

    @property
    def _pod_lookup(self) -> FreshPodLookup:
        return FreshPodLookup(self.namespace, self.target.name)

    @property
    def _permission(self) -> Permission:
        """A user who may create the request learns of the new pod from ``target-pair`` anyway."""
        return Permission("create", GROUP, "evictionrequests", self.namespace, (self.name,))


def finished_request(request: Request, controllers: AbstractSet[str]) -> FinishedRequest | None:
    """Return the finished request that a user's update asks to carry out, if there is one."""
    new, old = request.object, request.old_object
    if request.operation != Operation.UPDATE or request.subresource:
        return None
    if not (isinstance(new, EvictionRequest) and isinstance(old, EvictionRequest)):
        return None
    is_finished = any(is_condition_true(old.status.conditions, each) for each in FINAL_CONDITIONS)
    if not (is_finished and wants_eviction(new)) or old.spec.target.pod is None:
        return None
    caller = classify_caller(request.user or User(), controllers)
    if caller.is_controller or caller.is_collector:
        return None
    return FinishedRequest(
        request.namespace, old.metadata.name, old.spec.target.pod, caller.is_superuser
    )
