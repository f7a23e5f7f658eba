"""Reads whether a PDB also selects other workloads, whose pods can satisfy it on their own."""

from collections import defaultdict
from typing import NamedTuple

from cluster.resources import PODS
from controller.add_on_base import AddOnContext
from controller.eviction.caches import read_pod
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from rules.model.api import TERMINAL_PHASES
from rules.policy.selector_text import format_selector


class _Selection(NamedTuple):
    """Identifies the pods of a PDB well enough to tell when to list them again."""

    selector: str
    expected_pods: int


class SharedPdbs:
    """A selector stays shared during a drain, in which the other pods may be gone for a moment."""

    def __init__(self, core: AddOnContext) -> None:
        self._core = core
        self._shared: defaultdict[Key, set[str]] = defaultdict(set)
        """By workload, the selectors that match other pods too."""
        self._own: defaultdict[Key, set[_Selection]] = defaultdict(set)

    def forget(self, workload: Key) -> None:
        self._shared.pop(workload, None)
        self._own.pop(workload, None)

    def clear(self) -> None:
        self._shared.clear()
        self._own.clear()

    async def is_shared(self, workload: Key, pdb: Pdb) -> bool:
        """Raises ClusterFailure and DecodeError."""
        selector = format_selector(pdb.spec.selector) if pdb.spec.selector else ""
        selection = _Selection(selector, pdb.status.expected_pods)
        shared, own = self._shared[workload], self._own[workload]
        if selector not in shared and selection not in own:
            if await self._read_workloads(workload.namespace, selector) <= {workload.name}:
                own.add(selection)
            else:
                shared.add(selector)
        return selector in shared

    async def _read_workloads(self, namespace: str, selector: str) -> set[str]:
        mode = self._core.mode
        pods = self._core.cluster.list(
            PODS, lambda item: read_pod(item, mode).health, namespace, selector
        )
        return {pod.workload async for pod in pods if pod.phase not in TERMINAL_PHASES}
