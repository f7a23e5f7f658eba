"""A finished EvictionRequest that is written again warns of a new pod with its target's name."""

import pytest

from rules.model.api import GROUP
from rules.model.facts import Facts, FreshPodLookup, LivePod, Permission
from rules.model.request import Operation, User
from rules.warnings.finished_requests import finished_request
from tests.builders.reviews import POD_UID, eviction, eviction_request, finished_eviction_request
from tests.rules.revising import NAMESPACE, request

FINISHED = finished_eviction_request()
JANE = User("jane")
POD = FreshPodLookup(NAMESPACE, "web-0")
MAY_CREATE = Permission("create", GROUP, "evictionrequests", NAMESPACE, ("drain-web-0",))
SUCCESSOR = LivePod("4f8c2d1e-0b7a-4c39-8e55-3a6d9b1c7f02")
WITHDRAWN = FINISHED | {"spec": eviction_request(intent="Withdrawn")["spec"]}
DELETED = FINISHED | {
    "metadata": FINISHED["metadata"] | {"deletionTimestamp": "2026-07-01T09:00:00Z"}
}


def written(new=FINISHED, old=FINISHED, user=JANE, kind="EvictionRequest", **changes):
    update = request(kind, new, old)._replace(user=user, **changes)
    return finished_request(update, controllers={"usher"})


@pytest.mark.parametrize(
    "old",
    [FINISHED, finished_eviction_request("Failed"), WITHDRAWN],
    ids=["evicted", "failed", "renewed"],
)
def test_warning_names_the_pod_and_the_remedy(old):
    finished = written(old=old)
    assert finished.needed_lookups() == {POD: False, MAY_CREATE: False}
    (warning,) = finished.warnings(Facts({POD: SUCCESSOR, MAY_CREATE: True}))
    assert "does not evict the pod that is now named 'web-0'" in warning
    assert f"'kubectl delete evictionrequest drain-web-0 -n {NAMESPACE}'" in warning
    assert SUCCESSOR.uid not in warning


def test_superuser_is_warned_without_a_permission_check():
    finished = written(user=User("admin", groups=("system:masters",)))
    assert finished.needed_lookups() == {POD: False}
    assert finished.warnings(Facts({POD: SUCCESSOR}))


@pytest.mark.parametrize(
    "answers",
    [
        pytest.param({POD: None, MAY_CREATE: True}, id="no pod"),
        pytest.param({POD: LivePod(POD_UID, is_terminal=True), MAY_CREATE: True}, id="same pod"),
        pytest.param({POD: SUCCESSOR, MAY_CREATE: False}, id="no permission"),
        pytest.param({POD: SUCCESSOR}, id="unknown permission"),
        pytest.param({MAY_CREATE: True}, id="unknown pod"),
    ],
)
def test_no_warning_without_a_new_pod_that_the_user_may_know_of(answers):
    assert written().warnings(Facts(answers)) == []


@pytest.mark.parametrize(
    "write",
    [
        pytest.param({"old": None}, id="creation"),
        pytest.param({"operation": Operation.DELETE}, id="deletion"),
        pytest.param({"subresource": "status"}, id="status"),
        pytest.param({"old": eviction_request()}, id="no status"),
        pytest.param({"old": finished_eviction_request(status="False")}, id="in progress"),
        pytest.param({"old": FINISHED | {"spec": {}}}, id="no target"),
        pytest.param({"new": WITHDRAWN}, id="withdrawal"),
        pytest.param({"new": DELETED, "old": DELETED}, id="being deleted"),
        pytest.param({"new": eviction(), "old": eviction(), "kind": "Eviction"}, id="Eviction"),
        pytest.param({"user": User("usher")}, id="Usher's controller"),
        pytest.param({"user": User("system:kube-controller-manager")}, id="upstream controller"),
        pytest.param(
            {"user": User("system:serviceaccount:kube-system:generic-garbage-collector")},
            id="garbage collector",
        ),
    ],
)
def test_other_writes_need_no_lookup(write):
    assert written(**write) is None
