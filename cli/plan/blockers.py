"""Say why the API server would refuse to evict a pod, for the field ``blockedBy``."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import datetime
from functools import cache

from cli.forecast.objects.pdb_index import pdb_index
from cli.forecast.preflight.check import DrainEffect, PreflightContext
from cli.forecast.preflight.results import PreflightFinding, check_pod
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from rules.model.api import ApiType, PodReference


class PodsAndPdbs(ApiType):
    """PDBs, and the pods decoded with the fields that a PDB check needs."""

    pods: tuple[Pod, ...] = ()
    pod_disruption_budgets: tuple[Pdb, ...] = ()


class Blockers:
    """Checks each pod only once, however many plans concern it."""

    def __init__(self, objects: PodsAndPdbs, now: datetime) -> None:
        self._now = now
        self._pdbs = pdb_index(objects.pod_disruption_budgets)
        self._pods = defaultdict[tuple[str, PodReference | None], list[Pod]](list)
        for pod in objects.pods:
            reference = PodReference(name=pod.metadata.name, uid=pod.metadata.uid)
            self._pods[pod.metadata.namespace, reference].append(pod)
        self.of_pod = cache(self._find)

    def _find(self, namespace: str, target: PodReference | None) -> list[dict[str, str]]:
        return [
            {"reason": each.reason, "message": f"The pod {each.text}."}
            for pod in self._pods.get((namespace, target), ())
            for each in self._check(pod)
            if each.effect is DrainEffect.BLOCK or each.reason == "operator-budget"
        ]

    def _check(self, pod: Pod) -> Sequence[PreflightFinding]:
        pdbs = self._pdbs.candidates(pod.metadata.namespace, pod.metadata.labels)
        return check_pod(pod, PreflightContext(self._now, budgets=pdbs)).remarks
