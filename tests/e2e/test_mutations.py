"""What ``/mutate`` does to writes on real API servers, in each mode."""

import json
import os
import random
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import pytest

from cli.cases.inputs import SharedInputs
from cli.cases.running import run_cases
from cli.cases.schema import CaseTable
from cli.manifests.sources import Source
from rules.evaluate import EnforcementPolicy
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.policies import POLICY_API_VERSION
from tests.cli.policies.drawing import draw_labels, draw_pod, draw_policies
from tests.e2e import rbac
from tests.e2e.api import APPLY, Object
from tests.e2e.cluster import Cluster, path_of
from tests.e2e.mutating import ASK, LABEL, POLICY_API, WEBHOOK_USER, add_policy, configuration
from tests.e2e.objects import FIRST, SECOND, eviction, pod, request
from tests.e2e.usher import running_usher
from tests.e2e.waiting import eventually

pytestmark = [pytest.mark.e2e, pytest.mark.core]

_CONFIGURATIONS: Final = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"


@pytest.fixture(scope="module")
def mutating(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """The cluster, with a webhook that asks it."""
    rbac.grant_everywhere(cluster, WEBHOOK_USER, *ASK)
    kubeconfig = cluster.plane.kubeconfig(WEBHOOK_USER)
    flags = ("--gate=off", "--kubeconfig", str(kubeconfig))
    with running_usher(tmp_path_factory.mktemp("mutating"), *flags) as usher:
        answer = cluster.api("POST", _CONFIGURATIONS, configuration(usher))
        assert answer.ok, answer.message
        yield cluster
        assert cluster.api("DELETE", f"{_CONFIGURATIONS}/usher").ok


@pytest.fixture
def namespace(mutating: Cluster) -> str:
    """A namespace whose pods get a responder by policy."""
    found = mutating.new_namespace({LABEL: "yes", "team": "data"})
    add_policy(mutating, "databases", (FIRST, 10000), namespace=found)
    eventually(lambda: registered(mutating, found, pod("probe"), "?dryRun=All"), "pods are changed")
    return found


def registered(cluster: Cluster, namespace: str, document: Object, query: str = "") -> list[Object]:
    """Create a pod and return the responders that it has, where the cluster's pods have them."""
    answer = cluster.create(namespace, document, query)
    assert answer.ok, answer.message
    if cluster.is_native:
        assert RESPONDERS_ANNOTATION not in answer.body["metadata"].get("annotations", {})
    return stored_responders(cluster, answer.body)


def stored_responders(cluster: Cluster, stored: Object) -> list[Object]:
    if cluster.is_native:
        native: list[Object] = stored["spec"].get("evictionResponders", [])
        return native
    annotations = stored["metadata"].get("annotations", {})
    annotated: list[Object] = json.loads(annotations.get(RESPONDERS_ANNOTATION, "[]"))
    return annotated


def test_a_new_pod_gets_the_responders_of_policies(mutating: Cluster, namespace: str) -> None:
    selector = {"matchLabels": {"kubernetes.io/metadata.name": namespace, "team": "data"}}
    add_policy(
        mutating, f"all-{namespace}", (FIRST, 9000), (SECOND, 5000), namespaceSelector=selector
    )
    wanted = [{"name": FIRST, "priority": 10000}, {"name": SECOND, "priority": 5000}]
    eventually(
        lambda: registered(mutating, namespace, pod("probe"), "?dryRun=All") == wanted,
        "the policy of the cluster is known",
    )
    assert registered(mutating, namespace, pod()) == wanted


def test_pod_with_generate_name_gets_the_responders_of_policies(
    mutating: Cluster, namespace: str
) -> None:
    document = pod()
    document["metadata"] = {"generateName": "web-"}
    assert registered(mutating, namespace, document) == [{"name": FIRST, "priority": 10000}]


def test_usher_test_predicts_the_responders_of_random_pods(
    mutating: Cluster, namespace: str
) -> None:
    dice = random.Random(os.environ["USHER_TEST_SEED"])
    drawn = (draw_labels(dice) | {LABEL: "yes"} for _ in range(5))
    labels = {mutating.new_namespace(each): each for each in drawn}
    policies = list(draw_policies(dice, list(labels), 50))
    for each in policies:
        answer = mutating.create(each["metadata"].get("namespace", ""), each)
        assert answer.ok, answer.message
    selector = {"matchLabels": {"kubernetes.io/metadata.name": namespace}}
    add_policy(mutating, f"last-{namespace}", (SECOND, 5000), namespaceSelector=selector)
    eventually(
        lambda: len(registered(mutating, namespace, pod("probe"), "?dryRun=All")) == 2,
        "the last policy is known",
    )
    cases = []
    for name in list(labels) * 30:
        document = draw_pod(dice, name)
        answer = mutating.create(name, document, "?dryRun=All")
        assert answer.ok, answer.message
        case = {"name": json.dumps(document), "object": document, "namespaceLabels": labels[name]}
        cases.append(case | {"responders": stored_responders(mutating, answer.body)})

    def failures(given: list[Object]) -> list[object]:
        mode = "native" if mutating.is_native else "crd"
        table = CaseTable.model_validate({"mode": mode, "policies": given, "cases": cases})
        inputs = SharedInputs({Source("cases.yaml"): table}, datetime.now(UTC))
        results = run_cases(table, Path(), EnforcementPolicy(), inputs)
        return [each for each in results if each.faults]

    assert failures(policies) == []
    assert failures([]), "no policy has added a responder"


def test_a_request_gets_the_uid_of_the_live_pod(mutating: Cluster, namespace: str) -> None:
    created = mutating.create(namespace, pod())
    document = request()
    del document["spec"]["target"]["pod"]["uid"]
    answer = mutating.create(namespace, document)
    assert answer.ok, answer.message
    assert answer.body["spec"]["target"]["pod"]["uid"] == created.body["metadata"]["uid"]


def test_server_side_applied_request_gets_and_keeps_the_pod_uid(
    mutating: Cluster, namespace: str
) -> None:
    uid = mutating.create(namespace, pod()).body["metadata"]["uid"]
    document = request()
    del document["spec"]["target"]["pod"]["uid"]
    path = path_of(document, namespace, document["metadata"]["name"])
    for _ in range(2):
        query = "?fieldManager=drainer"
        answer = mutating.api("PATCH", f"{path}{query}", document, content_type=APPLY)
        assert answer.ok, answer.message
        assert answer.body["spec"]["target"]["pod"]["uid"] == uid


def test_request_without_a_uid_for_a_missing_pod_is_denied(
    mutating: Cluster, namespace: str
) -> None:
    document = request()
    del document["spec"]["target"]["pod"]["uid"]
    answer = mutating.create(namespace, document)
    assert answer.code == 422
    assert "uid" in answer.message


@pytest.mark.parametrize(("wanting", "ok"), [(100, True), (101, False)])
def test_withdrawn_requesters_are_dropped_to_fit_the_list_limit(
    mutating: Cluster, namespace: str, wanting: int, *, ok: bool
) -> None:
    stored = mutating.create(namespace, eviction()).body
    names = [f"r{number}.acme.io/drain" for number in range(wanting + 2)]
    intents = ["Withdrawn"] * 2 + ["Eviction"] * wanting
    stored["status"] = {
        "requesters": [
            {"name": name, "intent": intent} for name, intent in zip(names, intents, strict=True)
        ]
    }
    answer = mutating.replace(namespace, stored, "status")
    assert answer.ok is ok, answer.message
    if ok:
        assert [each["name"] for each in answer.body["status"]["requesters"]] == names[2:]


@pytest.mark.parametrize(
    "broken",
    [
        {"podSelector": None},
        {"responders": [{"name": FIRST}]},
        {"responders": [{"name": "failover", "priority": 5000}]},
        {"responders": [{"name": "x.k8s.io/failover", "priority": 5000}]},
        {"responders": [{"name": FIRST, "priority": 999}]},
        {"responders": [{"name": FIRST, "priority": 100001}]},
        {"responders": [{"name": FIRST, "priority": 5000}] * 2},
        {"podSelector": {"matchExpressions": [{"key": "app", "operator": "Like"}]}},
    ],
    ids=str,
)
def test_crd_rejects_invalid_policies_without_the_webhook(
    mutating: Cluster, broken: Object
) -> None:
    document = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ClusterResponderPolicy",
        "metadata": {"name": "broken"},
        "spec": {"podSelector": {}, **broken},
    }
    answer = mutating.api("POST", f"{POLICY_API}/clusterresponderpolicies?dryRun=All", document)
    assert answer.code == 422, answer.message
