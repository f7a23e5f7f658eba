"""The ways in which an API server can meet Usher."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Final

_BUILT_FOR_1_38: Final = ("kube-apiserver", "kube-controller-manager")


class Mode(StrEnum):
    """What serves ``lifecycle.k8s.io``, and in which release.

    ``NATIVE``: 1.37.2 with the built-in API. ``CRD``: 1.37.2 with the built-in API off.
    ``CRD_1_30`` and ``CRD_1_34``: prebuilt releases, of which 1.30 is the oldest supported one.
    ``NATIVE_1_38`` and ``CRD_1_38``: 1.38.0-rc.0. In the CRD modes nothing serves the group until a
    test installs the CustomResourceDefinitions.
    """

    NATIVE = "native"
    CRD = "crd"
    CRD_1_30 = "crd-1.30"
    CRD_1_34 = "crd-1.34"
    NATIVE_1_38 = "native-1.38"
    CRD_1_38 = "crd-1.38"

    @property
    def is_native(self) -> bool:
        """Whether the API server serves the group itself."""
        return self in (Mode.NATIVE, Mode.NATIVE_1_38)

    @property
    def is_prebuilt(self) -> bool:
        """Whether its binaries are downloaded. The others are compiled, which needs Go."""
        return self in (Mode.CRD_1_30, Mode.CRD_1_34)

    def binary(self, program: str) -> str:
        """Return the name of this release's build of ``program``, for ``binary_path``."""
        if self in (Mode.NATIVE_1_38, Mode.CRD_1_38) and program in _BUILT_FOR_1_38:
            return f"{program}-1.38"
        return f"{program}-{self.removeprefix('crd-')}" if self.is_prebuilt else program

    @property
    def apiserver(self) -> str:
        """Name of the kube-apiserver binary (see ``binaries``)."""
        return self.binary("kube-apiserver")

    @property
    def feature_gates(self) -> Mapping[str, bool]:
        """Feature gates that the mode needs."""
        return {"EvictionRequestAPI": True} if self.is_native else {}

    @property
    def runtime_config(self) -> Mapping[str, bool]:
        """API versions that the mode needs beyond the defaults."""
        return {"lifecycle.k8s.io/v1alpha1": True} if self.is_native else {}
