"""Offline server-side apply produces the object that a real API server stores."""

import random

import pytest

from cli.validation.objects.patching.manifest import schema_of
from cli.validation.objects.patching.server_side_apply import apply
from tests.chart.registration import request_for
from tests.e2e.cluster import path_of, running_cluster
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

CONDITION = {
    "status": "True",
    "reason": "R",
    "message": "m",
    "lastTransitionTime": "2026-01-01T00:00:00Z",
}


def test_offline_apply_matches_the_api_server_for_random_applies():
    chance = random.Random(1)
    with running_cluster(Mode.CRD_1_30) as cluster:
        namespace = cluster.new_namespace()

        def real(document, manager, subresource):
            query = f"fieldManager={manager}&force=true"
            path = f"{path_of(document, namespace, 'a', subresource)}?{query}"
            answer = cluster.api(
                "PATCH", path, document, content_type="application/apply-patch+yaml"
            )
            assert answer.ok, answer.message
            return answer.body

        stored = real(request_for("a", "p"), "m", "")
        for subresource in ["status", ""] * 50:
            document, manager = request_for("a", "p"), chance.choice("mno")
            names = chance.sample("ABCDEFG", chance.randint(1, 4))
            if subresource:
                del document["spec"]
                conditions = [{"type": name, **CONDITION} for name in names]
                document["status"] = {"observedGeneration": 1, "conditions": conditions}
            else:
                document["metadata"]["finalizers"] = [f"acme.io/{name}" for name in names]
            offline = apply(stored, document, schema_of("EvictionRequest"), manager, subresource)
            stored = real(document, manager, subresource)
            assert (offline["spec"], offline["status"]) == (stored["spec"], stored["status"])
            assert offline["metadata"].get("finalizers") == stored["metadata"].get("finalizers")
