"""The binaries that are not available prebuilt, and the Go module that pins each."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

_TOOLS = Path(__file__).resolve().parents[1]
TESTS = _TOOLS.parent / "tests"
"""The ``tests`` folder, root of the main Go module."""

_STRIP = ("-s", "-w")
_DRAIN_TOOLS = _TOOLS / "binaries/drain-tools"
_KUBERNETES_1_38 = _TOOLS / "binaries/kubernetes-1.38"


def _version_flags(version: str) -> tuple[str, ...]:
    """Stamp a Kubernetes version; kubectl and helm can't parse the unstamped default."""
    package = "k8s.io/component-base/version"
    major, minor, _ = version.split(".", 2)
    stamps = {"gitVersion": f"v{version}", "gitMajor": major, "gitMinor": minor}
    return tuple(f"-X {package}.{name}={value}" for name, value in stamps.items())


@dataclass(frozen=True, slots=True)
class Tool:
    """A program of another Go module, in the version that ``go.mod`` pins."""

    package: str
    module: str
    files: tuple[str, ...] = ()
    """Files of that module, relative to its root, that belong beside the program."""


@dataclass(frozen=True, slots=True)
class Binary:
    """One program. ``sources`` are its own folders, relative to ``module``."""

    name: str
    title: str
    module: Path
    sources: tuple[str, ...]
    first_build_seconds: int
    linker_flags: tuple[str, ...] = _STRIP
    asset: str | None = None
    """File name under ``KUBEBUILDER_ASSETS`` that may stand in for it."""
    tool: Tool | None = None
    """What to build if it is somebody else's program; there are no sources then."""
    is_for_tests: bool = True
    """Whether ``make test-extended`` needs it. The others are built on demand."""

    @property
    def package(self) -> str:
        """Go package to build, relative to ``module`` if it is ours."""
        return self.tool.package if self.tool else f"./{self.sources[0]}"


_ALL = (
    Binary(
        name="kube-apiserver",
        title="kube-apiserver 1.37.2",
        module=TESTS,
        sources=("controlplane/cmd/kube-apiserver",),
        first_build_seconds=270,
        linker_flags=(*_STRIP, *_version_flags("1.37.2")),
        asset="kube-apiserver",
    ),
    Binary(
        name="etcd",
        title="etcd 3.7.3",
        module=_TOOLS / "binaries/etcd",
        sources=(".",),
        first_build_seconds=30,
        asset="etcd",
    ),
    Binary(
        name="kubectl",
        title="kubectl 1.37.2",
        module=TESTS,
        sources=("controlplane/cmd/kubectl",),
        first_build_seconds=60,
        linker_flags=(*_STRIP, *_version_flags("1.37.2")),
        asset="kubectl",
    ),
    Binary(
        name="kube-controller-manager",
        title="kube-controller-manager 1.37.2",
        module=TESTS,
        sources=("controlplane/cmd/kube-controller-manager",),
        first_build_seconds=105,
        linker_flags=(*_STRIP, *_version_flags("1.37.2")),
    ),
    Binary(
        name="descheduler",
        title="descheduler 0.36.0",
        module=_DRAIN_TOOLS,
        sources=(),
        first_build_seconds=30,
        tool=Tool(
            package="sigs.k8s.io/descheduler/cmd/descheduler", module="sigs.k8s.io/descheduler"
        ),
    ),
    Binary(
        name="vpa-updater",
        title="VPA updater 1.8.1",
        module=_DRAIN_TOOLS,
        sources=(),
        first_build_seconds=30,
        tool=Tool(
            package="k8s.io/autoscaler/vertical-pod-autoscaler/pkg/updater",
            module="k8s.io/autoscaler/vertical-pod-autoscaler",
            files=("deploy/vpa-v1-crd-gen.yaml",),
        ),
        is_for_tests=False,
    ),
    Binary(
        name="karpenter",
        title="Karpenter 1.14.1 with its fake cloud provider",
        module=_DRAIN_TOOLS,
        sources=(),
        first_build_seconds=90,
        tool=Tool(
            package="sigs.k8s.io/karpenter/kwok",
            module="sigs.k8s.io/karpenter",
            files=(
                "kwok/apis/crds/karpenter.kwok.sh_kwoknodeclasses.yaml",
                "pkg/apis/crds/karpenter.sh_nodeclaims.yaml",
                "pkg/apis/crds/karpenter.sh_nodeoverlays.yaml",
                "pkg/apis/crds/karpenter.sh_nodepools.yaml",
            ),
        ),
        is_for_tests=False,
    ),
    Binary(
        name="cloudnative-pg",
        title="CloudNativePG 1.30.2",
        module=_TOOLS / "binaries/cloudnative-pg",
        sources=(),
        first_build_seconds=150,
        tool=Tool(
            package="github.com/cloudnative-pg/cloudnative-pg/cmd/manager",
            module="github.com/cloudnative-pg/cloudnative-pg",
            files=("releases/cnpg-1.30.2.yaml",),
        ),
        is_for_tests=False,
    ),
    Binary(
        name="oracle",
        title="verdict oracle for 1.37.2",
        module=TESTS,
        sources=("oracle", "oracle/reference"),
        first_build_seconds=75,
    ),
    Binary(
        name="aggregated",
        title="an aggregated API server on k8s.io/apiserver 0.37.2",
        module=TESTS,
        sources=("chart/aggregated",),
        first_build_seconds=20,
    ),
    Binary(
        name="goclient",
        title="a requester and a responder on client-go 0.37.2",
        module=TESTS,
        sources=("goclient",),
        first_build_seconds=10,
    ),
    Binary(
        name="gowebhook",
        title="Go webhook for benchmarks",
        module=TESTS,
        sources=("bench/gowebhook", "oracle/reference"),
        first_build_seconds=55,
    ),
    Binary(
        name="kube-apiserver-1.38",
        title="kube-apiserver 1.38.0-rc.0",
        module=_KUBERNETES_1_38,
        sources=("kube-apiserver",),
        first_build_seconds=360,
        linker_flags=(*_STRIP, *_version_flags("1.38.0-rc.0")),
        is_for_tests=False,
    ),
    Binary(
        name="kube-controller-manager-1.38",
        title="kube-controller-manager 1.38.0-rc.0",
        module=_KUBERNETES_1_38,
        sources=("kube-controller-manager",),
        first_build_seconds=120,
        linker_flags=(*_STRIP, *_version_flags("1.38.0-rc.0")),
        is_for_tests=False,
    ),
    Binary(
        name="oracle-1.38",
        title="verdict oracle for 1.38.0-rc.0",
        module=_KUBERNETES_1_38,
        # That module requires the tests' module, so the same sources get its Kubernetes.
        sources=("../../../tests/oracle", "../../../tests/oracle/reference"),
        first_build_seconds=75,
        is_for_tests=False,
    ),
    Binary(
        name="vegeta",
        title="vegeta 12.13.0",
        module=_TOOLS / "bench/vegeta",
        sources=(),
        first_build_seconds=20,
        tool=Tool(package="github.com/tsenart/vegeta/v12", module="github.com/tsenart/vegeta/v12"),
        is_for_tests=False,
    ),
)

BINARIES: Mapping[str, Binary] = {binary.name: binary for binary in _ALL}
"""Every binary by name."""
