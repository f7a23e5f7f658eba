"""The prebuilt binaries, pinned by version and checksum."""

from collections.abc import Mapping
from typing import NamedTuple

CHANNEL = "conda-forge"
PINNED_PLATFORM = "linux-64"


class Package(NamedTuple):
    """A conda package. Build, checksum and size are those for ``PINNED_PLATFORM``."""

    name: str
    version: str
    build: str
    sha256: str
    megabytes: int


_ACTIONLINT = Package(
    name="actionlint",
    version="1.7.12",
    build="h8bc977c_0.conda",
    sha256="1fff5ee0d83045ef90104ca83f52b4c44feb4ab2036fc7903fe9733f50721209",
    megabytes=2,
)
_COREDNS = Package(
    name="coredns",
    version="1.8.4",
    build="ha8f183a_0.tar.bz2",
    sha256="c08a38880c25d4e5ac2be81f308530d3be55a25b7ee6cbeea67552a449273c7e",
    megabytes=14,
)
_KUSTOMIZE = Package(
    name="kustomize",
    version="5.8.1",
    build="ha8f183a_0.conda",
    sha256="be2209a7226f840c39efa6a794706dbabcea5638fa4c31c658b513a95d3c8856",
    megabytes=9,
)
_ETCD = Package(
    name="etcd",
    version="3.4.16",
    build="ha8f183a_0.tar.bz2",
    sha256="0ecaf7feef2caa0eb0d9f7fb5054c40a54d269167020ec870f8697617361e8a4",
    megabytes=24,
)
_CLIENT = Package(
    name="kubernetes-client",
    version="1.30.3",
    build="haa56f51_0.conda",
    sha256="88b0ac855600f255ae60a4c58a11ceee2258e520e3f9d2a90dead86ffe89f1a5",
    megabytes=23,
)
_CLIENT_1_34 = Package(
    name="kubernetes-client",
    version="1.34.3",
    build="h6950dcc_0.conda",
    sha256="1d64241b9bc5bd6513094543b98e19ce80918b9df392cee6e001aebaafadcc8e",
    megabytes=26,
)
_HELM_3 = Package(
    name="kubernetes-helm",
    version="3.19.0",
    build="h519d9b9_0.conda",
    sha256="fe3c66055645592d83f85603ad03392cb1df5fa205786f6b3dd5e8548009a899",
    megabytes=13,
)
_HELM_4 = Package(
    name="kubernetes-helm",
    version="4.2.0",
    build="h519d9b9_0.conda",
    sha256="3ffe57d53a8e727ac8c896efad0c2cd334bda2aa9d79332a0b63beccbbff693b",
    megabytes=15,
)
_NODE = Package(
    name="kubernetes-node",
    version="1.30.3",
    build="haa56f51_0.conda",
    sha256="f68ae0e802d5db2bdbdb46b512a7b64fcf3eac339c10330ce77e48ec2581595e",
    megabytes=45,
)
_SERVER = Package(
    name="kubernetes-server",
    version="1.30.3",
    build="haa56f51_0.conda",
    sha256="f56586392571c56af013cdf364167ae8dc7d7ab93acc06bab90d5133f62a60f6",
    megabytes=70,
)
_SERVER_1_34 = Package(
    name="kubernetes-server",
    version="1.34.3",
    build="h6950dcc_0.conda",
    sha256="631a0431adb3dde7c9599b4dc0f8b8b2c53d2c7bb3b1dc558f66adef0024c907",
    megabytes=62,
)
KYVERNO = Package(
    name="kyverno-cli",
    version="1.17.1",
    build="hfc2019e_0.conda",
    sha256="0d7c964c4e00883296a14f30045359565ffc4790445664bd0b819a3c3794c798",
    megabytes=37,
)
"""Only a benchmark runs it, so it is not among the binaries that the tests download."""

PREBUILT: Mapping[str, tuple[Package, str]] = {
    "etcd-1.30": (_ETCD, "etcd"),
    "kube-apiserver-1.30": (_SERVER, "kube-apiserver"),
    "kube-controller-manager-1.30": (_SERVER, "kube-controller-manager"),
    "kubectl-1.30": (_CLIENT, "kubectl"),
    "etcd-1.34": (_ETCD, "etcd"),
    "kube-apiserver-1.34": (_SERVER_1_34, "kube-apiserver"),
    "kube-controller-manager-1.34": (_SERVER_1_34, "kube-controller-manager"),
    "kube-scheduler-1.34": (_SERVER_1_34, "kube-scheduler"),
    "kubectl-1.34": (_CLIENT_1_34, "kubectl"),
    # It only uses stable APIs, so it also schedules for the newer releases.
    "kube-scheduler": (_SERVER, "kube-scheduler"),
    "kustomize": (_KUSTOMIZE, "kustomize"),
    "kubelet": (_NODE, "kubelet"),
    "kube-proxy": (_NODE, "kube-proxy"),
    "coredns": (_COREDNS, "coredns"),
    "helm": (_HELM_4, "helm"),
    "helm-3": (_HELM_3, "helm"),
    "actionlint": (_ACTIONLINT, "actionlint"),
}
"""The package and file of each binary. The suffix names the Kubernetes release it belongs to."""
