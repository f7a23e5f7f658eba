"""CRDs for PolicyReports, with only the fields that Usher's reports use.

They follow the field references of openreports.io/v1alpha1 and wgpolicyk8s.io/v1alpha2. The API
server prunes any other field, and server-side apply rejects it.
"""

from typing import Any, Final

_TEXT: Final = {"type": "string"}
_NUMBER: Final = {"type": "integer"}
_REFERENCE: Final = {
    "type": "object",
    "properties": dict.fromkeys(("apiVersion", "kind", "namespace", "name", "uid"), _TEXT),
}
_RESULT: Final = {
    "type": "object",
    "required": ["policy"],
    "properties": {
        **dict.fromkeys(("source", "policy", "rule", "category", "message"), _TEXT),
        "severity": _TEXT | {"enum": ["critical", "high", "low", "medium", "info"]},
        "result": _TEXT | {"enum": ["pass", "fail", "warn", "error", "skip"]},
        "scored": {"type": "boolean"},
        "timestamp": {
            "type": "object",
            "required": ["nanos", "seconds"],
            "properties": {"nanos": _NUMBER, "seconds": _NUMBER},
        },
        "resources": {"type": "array", "items": _REFERENCE},
        "properties": {"type": "object", "additionalProperties": _TEXT},
    },
}
_REPORT: Final = {
    "apiVersion": _TEXT,
    "kind": _TEXT,
    "metadata": {"type": "object"},
    "scope": _REFERENCE,
    "summary": {
        "type": "object",
        "properties": dict.fromkeys(("pass", "fail", "warn", "error", "skip"), _NUMBER),
    },
    "results": {"type": "array", "items": _RESULT},
}
KINDS: Final = {
    "openreports.io/v1alpha1": ("Report", "ClusterReport"),
    "wgpolicyk8s.io/v1alpha2": ("PolicyReport", "ClusterPolicyReport"),
}


def report_definitions(api_version: str) -> list[dict[str, Any]]:
    """The CustomResourceDefinitions of that version of the API."""
    group, _, version = api_version.partition("/")
    # Only the newer one names the source of a whole report.
    properties = _REPORT | ({"source": _TEXT} if group == "openreports.io" else {})
    return [
        {
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{kind.lower()}s.{group}"},
            "spec": {
                "group": group,
                "names": {"kind": kind, "plural": f"{kind.lower()}s"},
                "scope": "Cluster" if kind.startswith("Cluster") else "Namespaced",
                "versions": [
                    {
                        "name": version,
                        "served": True,
                        "storage": True,
                        "schema": {"openAPIV3Schema": {"type": "object", "properties": properties}},
                    }
                ],
            },
        }
        for kind in KINDS[api_version]
    ]
