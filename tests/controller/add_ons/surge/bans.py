"""Admission rules of a cluster's own, each for one namespace."""

from tests.e2e.waiting import eventually

MESSAGE = "the cluster's own rule forbids this"
_API = "/apis/admissionregistration.k8s.io/v1"


def ban(shop, operation, resource, condition="true"):
    """Deny the requests that meet the CEL ``condition``, and return when that is in effect.

    The rule also denies new ConfigMaps, which shows when the API server has loaded it.
    """
    rules = [
        {"apiGroups": ["*"], "apiVersions": ["*"], "operations": [verb], "resources": [name]}
        for verb, name in ((operation, resource), ("CREATE", "configmaps"))
    ]
    namespace = {"matchLabels": {"kubernetes.io/metadata.name": shop.namespace}}
    expression = f'request.resource.resource != "configmaps" && !({condition})'
    policy = {
        "matchConstraints": {"resourceRules": rules, "namespaceSelector": namespace},
        "validations": [{"expression": expression, "message": MESSAGE}],
    }
    binding = {"policyName": shop.namespace, "validationActions": ["Deny"]}
    named = {"metadata": {"name": shop.namespace}}
    shop.call("POST", f"{_API}/validatingadmissionpolicies", named | {"spec": policy})
    shop.call("POST", f"{_API}/validatingadmissionpolicybindings", named | {"spec": binding})
    eventually(lambda: _is_in_effect(shop), "the rule is in effect")


def lift_ban(shop):
    shop.call("DELETE", f"{_API}/validatingadmissionpolicybindings/{shop.namespace}")
    eventually(lambda: not _is_in_effect(shop), "the rule is lifted")


def _is_in_effect(shop):
    path = f"/api/v1/namespaces/{shop.namespace}/configmaps?dryRun=All"
    return not shop.cluster.api("POST", path, {"metadata": {"name": "probe"}}).ok
