"""The registration that the chart renders, of a webhook that runs beside the API server."""

import base64
import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from rules.model.api import RESPONDERS_ANNOTATION
from tests.controller.program import Users
from tests.controller.rights import CONTROLLER, ONCALL
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.objects import pod
from tests.e2e.usher import Usher
from tests.e2e.waiting import eventually
from tools.generate.chart_values import Values
from tools.generate.rendering import NAMESPACE, render

WEBHOOK_USER: Final = "viewer"
UNREADABLE: Final = {RESPONDERS_ANNOTATION: "unreadable"}
_KIND: Final = "ValidatingWebhookConfiguration"
_ACCOUNT: Final = {"serviceAccount": {"name": CONTROLLER.rpartition(":")[2]}}
_RIGHTS: Final = ("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding")


def grant(cluster: Cluster, values: Values) -> None:
    """Give CONTROLLER the permissions of the chart's ServiceAccount, which both programs use.

    ``values`` override the chart's defaults.
    """
    cluster.plane.kubectl("create", "namespace", NAMESPACE, check=True)
    objects = render(values | _ACCOUNT).objects
    rights = [each for each in objects if each["kind"] in _RIGHTS]
    # usher check fails for a role without the admission policy of the same name that limits it.
    names = {each["metadata"]["name"] for each in rights}
    policies = (each for each in objects if each["kind"].startswith("ValidatingAdmissionPolicy"))
    rights += [each for each in policies if each["metadata"]["name"] in names]
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": rights})
    # Validation would have the API server write its OpenAPI documents first, which takes seconds.
    cluster.plane.kubectl("create", "--validate=false", "-f", "-", stdin=text, check=True)


@contextmanager
def registered(
    cluster: Cluster, usher: Usher, kind: str = _KIND, **changes: object
) -> Iterator[None]:
    """Register ``usher`` as the chart does, with ``changes`` to its values, until the end."""
    values = {"webhook": {"url": f"https://localhost:{usher.port}"}, **_ACCOUNT, **changes}
    assert CONTROLLER.startswith(f"system:serviceaccount:{NAMESPACE}:")
    configurations = render(values).all(kind)
    path = f"/apis/admissionregistration.k8s.io/v1/{kind.lower()}s"
    bundle = base64.b64encode(usher.authority.pem_key_pair.certificate).decode()
    for each in configurations:
        for hook in each["webhooks"]:
            hook["clientConfig"]["caBundle"] = bundle
        answer = cluster.api("POST", path, each)
        assert answer.ok, answer.message
    try:
        yield
    finally:
        for each in configurations:
            cluster.api("DELETE", f"{path}/{each['metadata']['name']}")


def wait_until_in_effect(users: Users) -> None:
    """Wait until each configuration denies what it should. ONCALL may use no requester name."""
    eventually(lambda: _is_in_effect(users), "all configurations are in effect")


def _is_in_effect(users: Users) -> bool:
    document = request_for("probe", users.namespace)
    path = users.path("evictionrequests")
    created = users.cluster.api("POST", f"{path}?dryRun=All", document, identity=ONCALL)
    users.cluster.api("POST", path, document)
    deleted = users.cluster.api("DELETE", f"{path}/probe?dryRun=All", identity=ONCALL)
    probe = {**pod("probe"), "metadata": {"name": "probe", "annotations": UNREADABLE}}
    broken = users.cluster.create(users.namespace, probe)
    if broken.ok:
        users.cluster.api("DELETE", f"{users.path('pods', 'probe')}?gracePeriodSeconds=0")
    refused = (created.code, deleted.code, broken.code) == (403, 403, 403)
    if refused:
        users.call("DELETE", f"{path}/probe")
    return refused


def request_for(
    name: str, target: str, uid: str = "9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11"
) -> Object:
    """An EvictionRequest for the pod ``target``."""
    return {
        "apiVersion": "lifecycle.k8s.io/v1alpha1",
        "kind": "EvictionRequest",
        "metadata": {"name": name},
        "spec": {
            "requester": "nodes.acme.io/drain",
            "intent": "Eviction",
            "target": {"pod": {"name": target, "uid": uid}},
        },
    }
