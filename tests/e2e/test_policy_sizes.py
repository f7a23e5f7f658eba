"""The CRD alone limits the size of a ResponderPolicy, and keeps larger stored ones usable."""

from collections.abc import Iterator

import pytest

from rules.model.policies import POLICY_API_VERSION
from tests.e2e.api import Answer, Object
from tests.e2e.cluster import Cluster, path_of, resource_of, running_cluster
from tests.large_policies import (
    DENIED_SPECS,
    UPDATES,
    expressions,
    labels,
    largest_spec,
    policy,
    values,
)
from tools.controlplane import Mode

pytestmark = [pytest.mark.e2e, pytest.mark.slow]

_MERGE = "application/merge-patch+json"
_APPLY = "application/apply-patch+yaml"


@pytest.fixture(scope="module", params=[Mode.CRD_1_30, Mode.CRD_1_34], ids=str)
def crd_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A cluster with the CRDs and without a webhook."""
    with running_cluster(request.param) as cluster:
        yield cluster


def store(cluster: Cluster, spec: Object) -> str:
    """Store a policy as a CRD without limits did, and return its path."""
    namespace, document = cluster.new_namespace(), policy(spec)
    document["metadata"] |= {
        "namespace": namespace,
        "uid": namespace,
        "generation": 1,
        "creationTimestamp": "2026-07-01T08:00:00Z",
    }
    cluster.etcd.put(resource_of(document), document)
    return path_of(document, namespace, "large")


def patch(cluster: Cluster, path: str, change: Object) -> Answer:
    return cluster.api("PATCH", path, change, content_type=_MERGE)


def test_policy_at_every_limit_is_admitted(crd_cluster: Cluster) -> None:
    answer = crd_cluster.create(crd_cluster.new_namespace(), policy(largest_spec("x")))
    assert answer.ok, answer.message


@pytest.mark.parametrize("name", DENIED_SPECS)
def test_policy_above_a_limit_is_denied_with_that_limit(crd_cluster: Cluster, name: str) -> None:
    spec, field, limit = DENIED_SPECS[name]
    answer = crd_cluster.create("default", policy(spec), "?dryRun=All")
    assert answer.code == 422
    assert field in answer.message
    assert f" {limit} " in f"{answer.message} ".replace(",", " ")


@pytest.mark.parametrize("name", UPDATES)
def test_update_is_denied_only_if_it_adds_to_a_large_policy(
    crd_cluster: Cluster, name: str
) -> None:
    old, new, is_admitted = UPDATES[name]
    path = store(crd_cluster, old)
    answer = crd_cluster.api("PUT", path, crd_cluster.api("GET", path).body | {"spec": new})
    assert answer.code == (200 if is_admitted else 422), answer.message


@pytest.mark.parametrize(
    "spec",
    [
        pytest.param({"podSelector": values(100_000)}, id="100,000 values"),
        pytest.param({"podSelector": expressions(20_000)}, id="20,000 expressions"),
        pytest.param({"podSelector": labels(20_000)}, id="20,000 labels"),
        *(pytest.param(each.spec, id=name) for name, each in DENIED_SPECS.items()),
    ],
)
def test_stored_policy_opens_gets_a_status_and_can_be_shrunk_or_deleted(
    crd_cluster: Cluster, spec: Object
) -> None:
    path = store(crd_cluster, spec)
    assert crd_cluster.api("GET", path).body["spec"] == spec
    status = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ResponderPolicy",
        "metadata": {"name": "large"},
        "status": {"observedGeneration": 1, "matchedPods": 3},
    }
    url = f"{path}/status?fieldManager=controller&force=true"
    answers = [
        crd_cluster.api("PATCH", url, status, content_type=_APPLY),
        patch(crd_cluster, path, {"metadata": {"finalizers": ["acme.io/keep"]}}),
        crd_cluster.api("DELETE", path),
        patch(crd_cluster, path, {"metadata": {"finalizers": None}}),
    ]
    assert [each.message for each in answers if not each.ok] == []
    assert crd_cluster.api("GET", path).code == 404

    path = store(crd_cluster, spec)
    shrunk = crd_cluster.api("GET", path).body | {"spec": {"podSelector": values(1)}}
    answer = crd_cluster.api("PUT", path, shrunk)
    assert answer.ok, answer.message


def test_cluster_policy_may_list_5000_names(crd_cluster: Cluster) -> None:
    large = values(5000)
    spec = {
        "podSelector": large,
        "namespaceSelector": large,
        "wait": {"atMost": "1h", "while": large},
    }
    answer = crd_cluster.create("", policy(spec, "ClusterResponderPolicy"), "?dryRun=All")
    assert answer.ok, answer.message
