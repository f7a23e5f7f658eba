"""The entries of ``MATRIX`` for a running release, and the objects that they refer to."""

import json
import subprocess
from typing import Any, Final

from tests.chart.cluster import NAMESPACE, RELEASE, Cluster
from tests.chart.matrix import MATRIX
from tools.generate.chart_values import Values

CANNOT_RUN: Final = ("cert-manager", "cert-manager-issuer")
"""They need cert-manager's controllers."""


def merged(*layers: Values) -> dict[str, Any]:
    """Merge values as Helm merges files. Later ones win."""
    result: dict[str, Any] = {}
    for layer in layers:
        for key, value in layer.items():
            is_nested = isinstance(value, dict) and isinstance(result.get(key), dict)
            result[key] = merged(result[key], value) if is_nested else value
    return result


def prepare_entries(cluster: Cluster) -> dict[str, Values]:
    """Create what the entries need, and return them with this cluster's address and CA."""
    authority = _create_certificates(cluster)
    objects = [
        *map(_monitoring_crd, ("ServiceMonitor", "PodMonitor", "PrometheusRule")),
        {
            "apiVersion": "node.k8s.io/v1",
            "kind": "RuntimeClass",
            "metadata": {"name": MATRIX["digest"]["runtimeClassName"]},
            "handler": "test",
        },
    ]
    manifest = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
    cluster.plane.kubectl("create", "--validate=false", "-f", "-", stdin=manifest, check=True)
    adjustments: dict[str, Values] = {
        "rights-of-ours": {"extraObjects": _own_accounts()},
        "pods": {"replicas": 2},  # the chart rejects Fail with one replica
        "url": {"webhook": {"url": f"https://{cluster.address}"}},
        "secret-with-its-ca": {"certificates": {"existingSecret": {"caBundle": authority}}},
    }
    return {name: merged(values, adjustments.get(name, {})) for name, values in MATRIX.items()}


def _create_certificates(cluster: Cluster) -> str:
    """Make a CA and a TLS Secret as a user would, with openssl and kubectl. Return the CA."""
    folder = cluster.folder

    def issue(name: str, *flags: str) -> None:
        request = ("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1")
        files = ("-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.crt")
        subprocess.run([*request, *files, *flags], cwd=folder, check=True, capture_output=True)

    issue("ca", "-addext", "keyUsage=critical,keyCertSign")
    issue(
        *("tls", "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE"),
        *("-addext", f"subjectAltName=DNS:{RELEASE}.{NAMESPACE}.svc"),
    )
    secret = MATRIX["secret"]["certificates"]["existingSecret"]["name"]
    _create(cluster, "secret", "tls", secret, f"--cert={folder}/tls.crt", f"--key={folder}/tls.key")
    client_ca = MATRIX["client-ca"]["webhook"]["clientCAConfigMap"]
    _create(cluster, "configmap", client_ca, f"--from-file={folder}/ca.crt")
    return (folder / "ca.crt").read_text()


def _create(cluster: Cluster, *arguments: str) -> None:
    cluster.plane.kubectl("create", "--namespace", NAMESPACE, *arguments, check=True)


def _own_accounts() -> list[dict[str, Any]]:
    """The ServiceAccounts and permissions that a user supplies in place of the chart's."""
    names = (MATRIX["rights-of-ours"]["serviceAccount"]["name"], f"{RELEASE}-test")
    accounts = [{"name": name, "namespace": NAMESPACE} for name in names]
    binding = {
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "ClusterRoleBinding",
        "metadata": {"name": "own-accounts"},
        "roleRef": {
            "apiGroup": "rbac.authorization.k8s.io",
            "kind": "ClusterRole",
            "name": "cluster-admin",
        },
        "subjects": [{"kind": "ServiceAccount", **each} for each in accounts],
    }
    objects = (
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": each} for each in accounts
    )
    return [*objects, binding]


def _monitoring_crd(kind: str) -> dict[str, Any]:
    group, plural = "monitoring.coreos.com", f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}"},
        "spec": {
            "group": group,
            "names": {"plural": plural, "kind": kind},
            "scope": "Namespaced",
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
        },
    }
