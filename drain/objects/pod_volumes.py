"""A pod's volumes, and which of them outlive it.

A volume without a claim has no access modes, so nothing says that it can take a second writer.
Source: ``VolumeSource`` in k8s.io/api/core/v1 of Kubernetes 1.37.2.
"""

from collections.abc import Iterator
from typing import Any

from msgspec import field, to_builtins

from rules.model.api import ApiType


class _Source(ApiType):
    read_only: bool = False


class _LastingSources(ApiType):
    """The types of volume whose data can outlive the pod, apart from claims."""

    host_path: _Source | None = None
    nfs: _Source | None = None
    csi: Any = None
    """An inline volume can be a bucket or a file share."""
    aws_elastic_block_store: _Source | None = None
    azure_disk: _Source | None = None
    azure_file: _Source | None = None
    cephfs: _Source | None = None
    cinder: _Source | None = None
    fc: _Source | None = None
    flex_volume: _Source | None = None
    flocker: _Source | None = None
    gce_persistent_disk: _Source | None = None
    glusterfs: _Source | None = None
    iscsi: _Source | None = None
    photon_persistent_disk: _Source | None = None
    portworx_volume: _Source | None = None
    quobyte: _Source | None = None
    rbd: _Source | None = None
    scale_io: _Source | None = field(default=None, name="scaleIO")
    storageos: _Source | None = None
    vsphere_volume: _Source | None = None


class Volume(_LastingSources):
    name: str = ""
    persistent_volume_claim: Any = None
    empty_dir: Any = None
    ephemeral: Any = None


class VolumeMount(ApiType):
    name: str = ""
    read_only: bool = False


def writable_types(volume: Volume) -> Iterator[str]:
    """Yield the type of a volume that outlives its pod, unless it is read-only or a claim."""
    for type_, source in to_builtins(volume).items():
        if type_ in _LastingSources.__struct_encode_fields__ and not source.get("readOnly"):
            yield type_
