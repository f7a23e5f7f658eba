"""Kubernetes 1.37 without the feature gate drops ``spec.evictionResponders`` after mutation."""

import json

import pytest

from rules.model.api import RESPONDERS_ANNOTATION
from tests.e2e import rbac
from tests.e2e.cluster import running_cluster
from tests.e2e.mutating import ASK, LABEL, WEBHOOK_USER, add_policy, configuration
from tests.e2e.objects import FIRST, SECOND, pod
from tests.e2e.usher import running_usher
from tests.e2e.waiting import eventually
from tools.controlplane import Mode

pytestmark = [pytest.mark.e2e, pytest.mark.needs_go]

_CONFIGURATIONS = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"
OWN = [{"name": FIRST, "priority": 10000}]


def test_selected_pod_keeps_its_own_and_the_policys_responders(tmp_path):
    with running_cluster(Mode.CRD) as cluster:
        rbac.grant_everywhere(cluster, WEBHOOK_USER, *ASK)
        flags = ("--gate=off", "--kubeconfig", str(cluster.plane.kubeconfig(WEBHOOK_USER)))
        with running_usher(tmp_path, *flags) as usher:
            assert cluster.api("POST", _CONFIGURATIONS, configuration(usher)).ok
            namespace = cluster.new_namespace({LABEL: "yes"})
            add_policy(cluster, "mesh", (SECOND, 5000), namespace=namespace)

            def stored_names(**declared):
                stored = cluster.create(namespace, pod(**declared), "?dryRun=All").body
                assert "evictionResponders" not in stored["spec"]
                text = stored["metadata"].get("annotations", {}).get(RESPONDERS_ANNOTATION, "[]")
                return [each["name"] for each in json.loads(text)]

            eventually(stored_names, "the policy applies")
            field, annotation = {"evictionResponders": OWN}, {"annotation": json.dumps(OWN)}
            for declared in (field, annotation, field | annotation):
                assert stored_names(**declared) == [FIRST, SECOND]
