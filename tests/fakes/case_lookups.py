"""Answers the webhook's lookups as a case of ``tests/cases`` says."""

from collections.abc import Mapping

from rules.model.facts import LivePod, Permission, PodLookup
from rules.model.request import User
from tests.cases import Case
from tests.webhook.running import TimeSource


class CaseCluster(TimeSource):
    """Answers as ``case`` says."""

    case: Case

    async def has_permission(self, user: User, permission: Permission, name: str) -> bool:
        assert (user.name, user.groups) == (self.case.user.name, self.case.user.groups)
        return bool(self.case.fact(permission._replace(names=(name,))))

    async def find_pod(self, lookup: PodLookup) -> LivePod | None:
        answer = self.case.fact(lookup)
        return answer if isinstance(answer, LivePod) else None

    async def list_pods(self, namespace: str) -> Mapping[str, str]:
        assert namespace == "default"
        return {pod.uid: name for name, pod in self.case.live_pods.items()}
