"""The CSI drivers that a pod needs, and the attachments that it uses up. No I/O.

Source: pkg/scheduler/framework/plugins/nodevolumelimits of Kubernetes 1.37.2.
"""

from typing import Final

from cli.forecast.objects.storage import PersistentVolume
from cli.forecast.state import ClusterState
from drain.objects.pod import Pod

_MIGRATED_TO: Final = "pv.kubernetes.io/migrated-to"


def driver_of(volume: PersistentVolume) -> str:
    """Return "" if no CSI driver serves the PersistentVolume."""
    driver: str = volume.spec.get("csi", {}).get("driver", "")
    return driver or volume.metadata.annotations.get(_MIGRATED_TO, "")


def attached_claims(pod: Pod, state: ClusterState) -> dict[str, str]:
    """Return the driver of each of the pod's claims that has one."""
    ephemeral = (f"{pod.metadata.name}-{each.name}" for each in pod.spec.volumes if each.ephemeral)
    found = {}
    for claim in (*pod.claims, *ephemeral):
        volume = state.volumes.get((pod.metadata.namespace, claim))
        if volume and (driver := driver_of(volume)):
            found[claim] = driver
    return found


def needed_drivers(pod: Pod, state: ClusterState) -> set[str]:
    inline = {each.csi["driver"] for each in pod.spec.volumes if each.csi}
    return inline.union(attached_claims(pod, state).values())


def attachment_resource(driver: str) -> str:
    """A driver's limit is counted like a resource of the node, with this name."""
    return f"attachments of {driver}"
