"""Four clients that keep calling an installed Usher through the API server."""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from itertools import count
from typing import Final, NamedTuple

from rules.model.policies import POLICY_API_VERSION
from tests.chart.cluster import Cluster
from tests.chart.holds import Pods
from tests.chart.registration import request_for
from tests.chart.release import MERGE_PATCH
from tests.e2e.waiting import eventually, repeatedly

ENFORCED: Final = {"held": 429, "protected": 429, "unprotected": 201, "write": 201}
"""Each client's status code while Usher works."""
_NAMESPACE: Final = "shop"
_PAUSE_SECONDS: Final = 0.5


class Answer(NamedTuple):
    code: int
    message: str


class Clients:
    """They drain a node in a namespace that has the label ``usher.dev/fail-closed``."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._pods = Pods(cluster, _NAMESPACE)
        self._numbers = count()
        self._held = ""
        self._prepare_namespace()
        self._plain_uid = self._pods.create("plain")
        self._calls: dict[str, Callable[[], Answer]] = {
            "held": lambda: self._evict(self._held),
            "protected": self._evict_new_protected_pod,
            "unprotected": lambda: self._evict("plain", "?dryRun=All"),
            "write": self._write_request,
        }

    def _prepare_namespace(self) -> None:
        cluster, namespace = self._cluster, f"/api/v1/namespaces/{_NAMESPACE}"
        for path, patch in {
            namespace: {"metadata": {"labels": {"usher.dev/fail-closed": "true"}}},
            f"/api/v1/nodes/{_NAMESPACE}": {"spec": {"unschedulable": True}},
        }.items():
            cluster.call("PATCH", path, patch, content_type=MERGE_PATCH)
        policy = {
            "apiVersion": POLICY_API_VERSION,
            "kind": "ResponderPolicy",
            "metadata": {"name": "jobs"},
            "spec": {"podSelector": {"matchLabels": {"app": "job"}}, "wait": {"atMost": "5h"}},
        }
        policies = f"/apis/{POLICY_API_VERSION}/namespaces/{_NAMESPACE}/responderpolicies"
        cluster.call("POST", policies, policy)
        eventually(lambda: cluster.exists(f"{namespace}/serviceaccounts/default"), "pods can start")

    def hold_new_pod(self) -> str:
        """Give the client ``held`` a new pod. Return its name once its hold is recorded."""
        if self._held:
            self._delete(self._held)
        self._held = name = self._create_protected_pod()
        self._pods.wait_for(name, 429)
        eventually(lambda: self._evict(name) and name in self._pods.held(), f"{name} is held")
        return name

    def codes(self) -> dict[str, int]:
        """Let each client call once."""
        return {name: call().code for name, call in self._calls.items()}

    @contextmanager
    def calling(self) -> Iterator[dict[str, list[Answer]]]:
        """Let the clients call during the block, and yield their answers."""
        with ExitStack() as stack:
            yield {
                name: stack.enter_context(repeatedly(call, _PAUSE_SECONDS))
                for name, call in self._calls.items()
            }

    def _create_protected_pod(self) -> str:
        name = f"job-{next(self._numbers)}"
        self._pods.create(name, app="job")
        return name

    def _evict_new_protected_pod(self) -> Answer:
        name = self._create_protected_pod()
        answer = self._evict(name)
        self._delete(name)
        return answer

    def _write_request(self) -> Answer:
        request = request_for("drain-plain", "plain", self._plain_uid)
        return self._post(f"{self._pods.requests}?dryRun=All", request)

    def _evict(self, name: str, query: str = "") -> Answer:
        path = f"/api/v1/namespaces/{_NAMESPACE}/pods/{name}/eviction{query}"
        return self._post(path, {"metadata": {"name": name}})

    def _post(self, path: str, body: object) -> Answer:
        code, answer = self._cluster.plane.request("POST", path, body)
        return Answer(code, answer.get("message", ""))

    def _delete(self, name: str) -> None:
        self._cluster.plane.request("DELETE", f"/api/v1/namespaces/{_NAMESPACE}/pods/{name}")


def count_codes(answers: dict[str, list[Answer]]) -> dict[str, dict[int, int]]:
    return {name: dict(Counter(each.code for each in found)) for name, found in answers.items()}
