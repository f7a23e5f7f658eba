"""``helm test`` passes exactly when the API server can call Usher, and names the cause if not."""

import base64
import json
import subprocess

import pytest

from tests.chart.cluster import NAMESPACE, RELEASE
from tests.chart.shared_release import SMALL, cluster, release
from tests.e2e.waiting import eventually
from tests.needs import needs_program

__all__ = ["cluster", "release"]
pytestmark = [pytest.mark.e2e, needs_program("openssl")]

_ACCOUNT = f"system:serviceaccount:{NAMESPACE}:{RELEASE}-test"
_VALUES = {**SMALL, "controller.enabled": False}
"""Waiting for a leader would only take time."""


def _openssl(folder, name, *flags):
    """Make a key and a certificate, and return the certificate."""
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}"]
    command += ["-keyout", f"{name}.key", "-out", f"{name}.crt", *flags]
    subprocess.run(command, cwd=folder, check=True, capture_output=True)
    return (folder / f"{name}.crt").read_text()


def _install_with_tls_secret(release, folder, values):
    """Use a Secret from ``kubectl create secret tls``, which has no ``ca.crt``."""
    authority = _openssl(folder, "ca")
    _openssl(
        *(folder, "tls", "-CA", "ca.crt", "-CAkey", "ca.key"),
        *("-addext", "basicConstraints=CA:FALSE"),
        *("-addext", f"subjectAltName=DNS:{RELEASE}.{NAMESPACE}.svc"),
    )
    kubectl = release.cluster.plane.kubectl
    kubectl("create", "namespace", NAMESPACE)
    kubectl("delete", "secret", "mine", "-n", NAMESPACE)
    pair = (f"--cert={folder / 'tls.crt'}", f"--key={folder / 'tls.key'}")
    kubectl("create", "secret", "tls", "mine", "-n", NAMESPACE, *pair, check=True)
    source = {"source": "secret", "existingSecret": {"name": "mine", "caBundle": authority}}
    release.install({**_VALUES, "certificates": source, **values}, "--wait")
    return authority


def _helm_test(release):
    """Return Helm's exit code, and the log of this run. The test kubelet keeps earlier runs'."""
    pod = f"{RELEASE}-test"
    earlier = release.cluster.log(pod, "probe")
    status = release.helm("test", RELEASE, "--timeout", "10m", check=False).status
    return status, release.cluster.log(pod, "probe").removeprefix(earlier)


def _set_bundle(release, configuration, authority):
    value = base64.b64encode(authority.encode()).decode()
    patch = json.dumps([{"op": "add", "path": "/webhooks/0/clientConfig/caBundle", "value": value}])
    release.cluster.plane.kubectl("patch", configuration, "--type=json", "-p", patch, check=True)


@pytest.mark.parametrize(
    ("values", "answers"),
    [
        pytest.param({}, 2, id="defaults"),
        pytest.param(
            {"gate": "off", "audit": True}, 1, id="audit-without-gate", marks=pytest.mark.exhaustive
        ),
        pytest.param(
            {"audit": True, "webhook.extraArgs": ["--audit-only"]},
            2,
            id="audit-only",
            marks=pytest.mark.exhaustive,
        ),
        pytest.param(
            {"registration.gate.namespaceSelector": {"matchLabels": {"no": "such"}}},
            1,
            id="no-gated-namespace",
            marks=pytest.mark.exhaustive,
        ),
    ],
)
def test_verdict_follows_the_api_servers_trust(release, tmp_path, values, answers):
    _install_with_tls_secret(release, tmp_path, values)
    status, log = _helm_test(release)
    assert (status, log.count("The API server reached Usher")) == (0, answers), log
    assert ("Not checked" in log) == (answers < 2)

    release.inject(_openssl(tmp_path, "other").encode(), "somebody")
    status, log = _helm_test(release)
    assert status == 1
    assert "does not reach Usher" in log
    assert "caBundle" in log


@pytest.mark.exhaustive
def test_one_broken_configuration_fails_the_test(release, tmp_path):
    authority = _install_with_tls_secret(release, tmp_path, {})
    for configuration, bundle, cause in (
        ("ValidatingWebhookConfiguration/usher-pods", "", "has no caBundle"),
        (
            "ValidatingWebhookConfiguration/usher",
            _openssl(tmp_path, "other"),
            "has none of the CAs",
        ),
    ):
        _set_bundle(release, configuration, bundle)
        status, log = _helm_test(release)
        assert (status, f"{configuration} {cause}" in log) == (1, True), log
        _set_bundle(release, configuration, authority)
    gate = "MutatingWebhookConfiguration/usher-gate"
    release.cluster.plane.kubectl("delete", gate, check=True)
    status, log = _helm_test(release)
    assert (status, f"{gate} does not exist" in log) == (1, True), log


def test_account_of_the_test_cannot_evict_a_real_pod(release):
    release.install(SMALL)

    def may(verb, resource, *flags):
        words = ("auth", "can-i", verb, resource, f"--as={_ACCOUNT}", "-n", NAMESPACE, *flags)
        return release.cluster.plane.kubectl(*words).returncode == 0

    eventually(lambda: may("create", "pods/usher-probe", "--subresource=eviction"), "it may probe")
    assert not may("create", "pods/web", "--subresource=eviction")
    assert not may("delete", "pods")
    assert not may("create", "evictionrequests.lifecycle.k8s.io")
    assert not may("create", "responderpolicies.usher.dev")
