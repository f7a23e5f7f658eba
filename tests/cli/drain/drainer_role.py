"""The permissions of the ClusterRole ``usher-drainer``, and accounts that have some of them."""

import json
from pathlib import Path
from typing import Any, Final, NamedTuple

import yaml

from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.examples.shell import ROOT

RBAC: Final = "/apis/rbac.authorization.k8s.io/v1"
ACCOUNTS: Final = "/api/v1/namespaces/default/serviceaccounts"


def _drainer() -> list[Object]:
    """The rules of the role, as the chart has them."""
    documents = yaml.safe_load_all((ROOT / "charts/kustomize/base/rights.yaml").read_bytes())
    (role,) = (each for each in documents if each["metadata"]["name"] == "usher-drainer")
    rules: list[Object] = role["rules"]
    return rules


class Permission(NamedTuple):
    """One permission, and its position in the role."""

    rule: int
    resource: str
    verb: str

    def __str__(self) -> str:
        return f"{self.verb} {self.resource}"

    def taken_from(self, rules: list[Object]) -> list[Object]:
        """``rules`` without it."""
        verbs = [verb for verb in rules[self.rule]["verbs"] if verb != self.verb]
        changed = {**rules[self.rule], "verbs": verbs}
        return [
            each
            for each in (*rules[: self.rule], changed, *rules[self.rule + 1 :])
            if each["verbs"]
        ]


RULES: Final = _drainer()
ALL_PERMISSIONS: Final = [
    Permission(place, resource, verb)
    for place, rule in enumerate(RULES)
    for resource in rule["resources"]
    for verb in rule["verbs"]
]
FOR_VOLUMES: Final = [
    each
    for each in ALL_PERMISSIONS
    if str(each) in ("list volumeattachments", "get persistentvolumeclaims")
]
"""Without these, a drain only warns; see test_e2e_volumes.py."""


def account_with_rules(cluster: Cluster, name: str, rules: list[Object]) -> Path:
    """Return the kubeconfig of a new ServiceAccount with exactly these permissions."""
    assert cluster.api("POST", ACCOUNTS, {"metadata": {"name": name}}).ok
    role = {"metadata": {"name": name}, "rules": rules}
    assert cluster.api("POST", f"{RBAC}/clusterroles", role).ok
    binding = {
        "metadata": {"name": name},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": name},
        "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": "default"}],
    }
    assert cluster.api("POST", f"{RBAC}/clusterrolebindings", binding).ok
    token = cluster.api("POST", f"{ACCOUNTS}/{name}/token", {"spec": {}}).body["status"]["token"]
    document: Any = json.loads(cluster.plane.kubeconfig().read_text())
    document["users"][0]["user"] = {"token": token}
    path = cluster.plane.folder / f"{name}.kubeconfig"
    path.write_text(json.dumps(document))
    return path
