"""The workloads of virtual clusters, whose pods vcluster copies to the host cluster.

On the host, the virtual cluster's Service controls each pod that has a controller of its own, and
an annotation lists the real owners. Source: vcluster's pkg/util/translate/translate.go and
pkg/controllers/resources/pods/translate/translator.go.

Such a workload is named ``VirtualKind/cluster/namespace/name``, which no object of the host can be.
So nothing scales it, or mistakes it for a Deployment of the same name.
"""

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from rules.model.api import OwnerReference
from rules.model.decode import DecodeError, decode_model, load

OWNERS_ANNOTATION: Final = "vcluster.loft.sh/owner-references"
NAMESPACE_LABEL: Final = "vcluster.loft.sh/namespace"
HOST_OWNER_KIND: Final = "Service"
_LABELS_ANNOTATION: Final = "vcluster.loft.sh/labels"

_is_name = re.compile(r"[\w.:-]{1,253}", re.ASCII).fullmatch
_find_labels = re.compile(r'^([^=\n]+)="(.*)"$', re.MULTILINE).findall
_match_workload = re.compile(r"Virtual([^/]+)/([^/]+)/([^/]*)/([^/]+)").fullmatch


class VirtualWorkload(NamedTuple):
    kind: str
    cluster: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return f"Virtual{self.kind}/{self.cluster}/{self.namespace}/{self.name}"

    @property
    def host_owner(self) -> str:
        return f"{HOST_OWNER_KIND}/{self.cluster}"


def parse_virtual_workload(workload: str) -> VirtualWorkload | None:
    """Return None for a workload of the host."""
    match = _match_workload(workload)
    return VirtualWorkload(*match.groups()) if match else None


def host_owner_of(workload: str) -> str:
    """Return the Service of a virtual cluster's workload, and any other workload as it is."""
    virtual = parse_virtual_workload(workload)
    return virtual.host_owner if virtual else workload


def virtual_controller(annotations: Mapping[str, str]) -> OwnerReference | None:
    """Return a pod's controller in its virtual cluster, or None unless exactly one is named."""
    text = annotations.get(OWNERS_ANNOTATION, "[]").encode("utf-8", "surrogatepass")
    try:
        owners = decode_model(tuple[OwnerReference, ...], load(text))
    except DecodeError:
        return None
    controllers = [each for each in owners if each.controller]
    if len(controllers) != 1:
        return None
    (owner,) = controllers
    return owner if _is_name(owner.kind) and _is_name(owner.name) else None


def virtual_labels(labels: Mapping[str, str], annotations: Mapping[str, str]) -> dict[str, str]:
    """Restore the labels' keys, all of which older versions of vcluster replace with hashes."""
    return {**dict(_find_labels(annotations.get(_LABELS_ANNOTATION, ""))), **labels}
