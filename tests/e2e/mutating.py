"""The registration, permissions and policies that ``/mutate`` needs on a real API server."""

import base64
from typing import Final

from rules.model.policies import POLICY_API_VERSION, POLICY_GROUP
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.usher import Usher

WEBHOOK_USER: Final = "viewer"
ASK: Final[list[Object]] = [
    {"apiGroups": [""], "resources": ["pods", "namespaces"], "verbs": ["get"]},
    {
        "apiGroups": [POLICY_GROUP],
        "resources": ["responderpolicies", "clusterresponderpolicies"],
        "verbs": ["list"],
    },
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "resources": ["evictions"],
        "resourceNames": ["usher-probe"],
        "verbs": ["get"],
    },
]
"""All that mutations need."""
RULES: Final[list[Object]] = [
    {
        "apiGroups": ["lifecycle.k8s.io"],
        "apiVersions": ["v1alpha1"],
        "operations": ["CREATE", "UPDATE"],
        "resources": ["evictionrequests", "evictions/status"],
    },
    {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]},
]
LABEL: Final = "usher.dev/mutated"
POLICY_API: Final = f"/apis/{POLICY_API_VERSION}"


def configuration(usher: Usher) -> Object:
    bundle = base64.b64encode(usher.authority.pem_key_pair.certificate).decode()
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "MutatingWebhookConfiguration",
        "metadata": {"name": "usher"},
        "webhooks": [
            {
                "name": "mutate.usher.dev",
                "admissionReviewVersions": ["v1"],
                "clientConfig": {
                    "url": f"https://localhost:{usher.port}/mutate",
                    "caBundle": bundle,
                },
                "failurePolicy": "Fail",  # so that a failure shows
                "namespaceSelector": {"matchExpressions": [{"key": LABEL, "operator": "Exists"}]},
                "reinvocationPolicy": "IfNeeded",
                "rules": RULES,
                "sideEffects": "None",
                "timeoutSeconds": 10,
            }
        ],
    }


def add_policy(
    cluster: Cluster, name: str, *responders: tuple[str, int], namespace: str = "", **spec: Object
) -> None:
    place = f"namespaces/{namespace}/responderpolicies" if namespace else "clusterresponderpolicies"
    document = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ResponderPolicy" if namespace else "ClusterResponderPolicy",
        "metadata": {"name": name},
        "spec": {
            "podSelector": {},
            "responders": [{"name": each, "priority": priority} for each, priority in responders],
            **spec,
        },
    }
    answer = cluster.api("POST", f"{POLICY_API}/{place}", document)
    assert answer.ok, answer.message
