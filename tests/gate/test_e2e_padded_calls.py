"""A client cannot skip a webhook that fails open by making its review too large."""

import json

import pytest

from rules.model.api import RESPONDERS_ANNOTATION
from tests.e2e.objects import pod
from tests.gate.scene import FIRST, Node, gated
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

PADDING = "<" * 1_300_000
"""The API server accepts and stores this much, and sends a webhook six bytes for each."""


@pytest.fixture(scope="module")
def node():
    with gated(Mode.CRD_1_30) as (cluster, _):
        yield Node(cluster)


def assert_too_large(answer):
    assert answer.code == 413, answer.message[:500]
    assert "too large for Usher to check" in answer.message


def test_padded_eviction_does_not_pass_the_gate(node):
    node.run_pod("db-0", FIRST)
    metadata = {"name": "db-0", "annotations": {"padding": PADDING}}
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
    assert_too_large(node.cluster.api("POST", node.path("pods", "db-0", "eviction"), body))
    assert "deletionTimestamp" not in node.get("pods", "db-0")["metadata"]


def test_padded_pod_is_not_admitted_unchecked(node):
    document = pod()
    document["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: json.dumps("unreadable")}
    document["spec"]["containers"][0]["args"] = [PADDING]
    assert_too_large(node.cluster.create(node.namespace, document))
