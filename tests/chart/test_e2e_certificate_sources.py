"""An installed Usher whose certificates come from elsewhere than its own agent."""

import base64
import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from certs.issue import Authority, issue_authority, issue_serving
from tests.chart.cluster import NAMESPACE, RELEASE
from tests.chart.drain import Drain
from tests.chart.release import MERGE_PATCH, SECRET, Release
from tests.chart.shared_release import SMALL, WEBHOOK_DOWN, cluster, release
from tests.docs.answer import Answer, Terminal
from tests.e2e.waiting import eventually, repeatedly

__all__ = ["cluster", "release"]
pytestmark = pytest.mark.e2e


def test_chart_works_with_an_existing_tls_secret(release: Release) -> None:
    cluster = release.cluster
    path = f"/api/v1/namespaces/{NAMESPACE}/secrets"
    authority = _authority()
    body = {
        "metadata": {"name": "own-tls"},
        "type": "kubernetes.io/tls",
        "data": _pair(authority, f"{RELEASE}.{NAMESPACE}.svc"),
    }
    cluster.plane.kubectl("create", "namespace", NAMESPACE)
    cluster.plane.request("DELETE", f"{path}/own-tls")
    cluster.call("POST", path, body)
    source = {"source": "secret", "existingSecret": {"name": "own-tls"}}
    release.install({**SMALL, "certificates": source}, "--wait")
    assert WEBHOOK_DOWN in release.write()
    release.inject(authority.pem_key_pair.certificate, "somebody")
    release.await_verdicts()
    release.upgrade({"registration.validating.timeoutSeconds": 7}, "--wait")
    release.await_verdicts()
    assert "Succeeded" in release.helm("test", RELEASE, "--timeout", "10m").output
    for _ in range(2):
        # The kubelet swaps the volume's symbolic link. A client that trusts only the new CA
        # succeeds.
        authority = _authority()
        data = _pair(authority, f"{RELEASE}.{NAMESPACE}.svc")
        cluster.call("PATCH", f"{path}/own-tls", {"data": data}, content_type=MERGE_PATCH)
        release.inject(authority.pem_key_pair.certificate, "somebody")
        release.await_verdicts()
    assert all(pod["status"]["containerStatuses"][0]["restartCount"] == 0 for pod in cluster.pods())


def test_chart_works_with_cert_manager_certificates(release: Release) -> None:
    """The test imitates cert-manager: permissive CRDs, an issuer and a CA injector."""
    cluster = release.cluster
    for plural, kind in (("issuers", "Issuer"), ("certificates", "Certificate")):
        definition = json.dumps(_definition(plural, kind))
        cluster.plane.kubectl("apply", "--server-side", "-f", "-", stdin=definition, check=True)
    resources = f"/apis/cert-manager.io/v1/namespaces/{NAMESPACE}"
    eventually(lambda: cluster.exists(f"{resources}/certificates"), "certificates are served")
    cluster.plane.request("DELETE", SECRET)
    release.install({**SMALL, "certificates.source": "cert-manager"})

    certificate = cluster.call("GET", f"{resources}/certificates/{RELEASE}")
    issuer = certificate["spec"]["issuerRef"]["name"]
    assert cluster.exists(f"{resources}/issuers/{issuer}")
    authority = _authority()
    body = {
        "metadata": {"name": certificate["spec"]["secretName"]},
        "type": "kubernetes.io/tls",
        "data": _pair(authority, *certificate["spec"]["dnsNames"]),
    }
    cluster.call("POST", SECRET.rpartition("/")[0], body)
    for path in release.configurations():
        wanted = cluster.call("GET", path)["metadata"]["annotations"]
        assert wanted["cert-manager.io/inject-ca-from"] == f"{NAMESPACE}/{RELEASE}"
    release.inject(authority.pem_key_pair.certificate, "cainjector")
    cluster.await_rollout()
    release.await_verdicts()
    release.upgrade({"registration.validating.timeoutSeconds": 7}, "--wait")
    release.await_verdicts()
    assert "Succeeded" in release.helm("test", RELEASE, "--timeout", "10m").output


@pytest.mark.exhaustive
def test_manual_changes_the_certificate_source_without_losing_a_pod(
    release: Release, tmp_path: Path
) -> None:
    """Go to a Secret and back, while clients write, and try to evict a pod that is not held."""
    release.install(SMALL, "--wait")
    release.await_verdicts()
    pods = Drain(release.cluster).pods
    pods.create("db", responder=True)
    pods.wait_for("db", 429)
    authority = _authority()
    body = {
        "metadata": {"name": "my-tls"},
        "type": "kubernetes.io/tls",
        "data": _pair(authority, f"{RELEASE}.{NAMESPACE}.svc"),
    }
    release.cluster.call("POST", SECRET.rpartition("/")[0], body)
    terminal = Terminal(release.cluster, tmp_path)
    terminal.files["my-ca.crt"] = authority.pem_key_pair.certificate.decode()
    (command,) = Answer("upgrade-and-uninstall.md", "A new certificate source").blocks("sh")

    def settle() -> None:
        release.cluster.await_rollout()
        eventually(lambda: len(release.cluster.pods()) == 1, "the old pod is gone")
        release.await_verdicts()
        pods.wait_for("db", 429)

    with repeatedly(lambda: pods.try_evict("db"), 0.2) as evictions:
        with repeatedly(release.write, 0.2) as writes:
            release.upgrade({"registration.gate.failurePolicy": "Fail"}, "--wait")
            terminal.run(command)
            settle()
            release.upgrade({"certificates.existingSecret.caBundle": terminal.files["my-ca.crt"]})
            release.cluster.call("DELETE", SECRET)
            settle()
        assert (set(writes), set(evictions)) == ({""}, {429})
        assert release.bundles()[0] == {authority.certificate}

        no_secret = {"name": "", "caBundle": ""}
        release.upgrade({"certificates": {"source": "own", "existingSecret": no_secret}}, "--wait")
        settle()
        release.upgrade({"registration.gate.failurePolicy": "Ignore"}, "--wait")
        settle()
    # While the gate is not trusted, an admission policy denies with 403, before its 500.
    assert set(evictions) <= {403, 429, 500}
    assert authority.certificate not in release.bundles()[0]


def _authority() -> Authority:
    return issue_authority(datetime.now(UTC))


def _pair(authority: Authority, *names: str) -> dict[str, str]:
    serving = issue_serving(authority, names, datetime.now(UTC))
    content = {
        "tls.crt": serving.certificate,
        "tls.key": serving.key,
        "ca.crt": authority.pem_key_pair.certificate,
    }
    return {name: base64.b64encode(value).decode() for name, value in content.items()}


def _definition(plural: str, kind: str) -> dict[str, Any]:
    anything = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.cert-manager.io"},
        "spec": {
            "group": "cert-manager.io",
            "names": {"plural": plural, "singular": kind.lower(), "kind": kind},
            "scope": "Namespaced",
            "versions": [
                {
                    "name": "v1",
                    "served": True,
                    "storage": True,
                    "schema": {"openAPIV3Schema": anything},
                }
            ],
        },
    }
