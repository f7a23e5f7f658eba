"""Pods that count as replicas of each other only because they have the same controller."""

from collections.abc import Iterator, Sequence
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.pods import subject_of
from drain.disruption.workload_protection import has_pod_template
from drain.objects.pod import Pod
from drain.objects.virtual_clusters import HOST_OWNER_KIND, OWNERS_ANNOTATION

FINDINGS: Final = Findings()


@FINDINGS.note("uncertain-replicas")
def _uncertain_replicas(forecast: Forecast) -> Iterator[Occurrence]:
    """Usher cannot tell which pods of one controller are replicas of each other.

    They count as one workload, so all replicas of one component may be evicted together.

    Remedy: Give each component that must stay up a PDB of its own.
    See docs/keep-available.md#workloads-that-need-a-pdb.
    """
    evicted = {each.pod.workload_key for each in forecast.evictions}
    for workload in sorted(evicted & forecast.replicas.keys()):
        pods = forecast.replicas[workload]
        if cause := _cause_of_doubt(pods):
            yield Occurrence(
                subject_of(pods[0]),
                f"has pods {cause}, so Usher cannot tell which are replicas; they count as one "
                "workload, and all replicas of one component may be evicted together",
                "give each component that must stay up a PDB of its own",
            )


def _cause_of_doubt(pods: Sequence[Pod]) -> str:
    workload = pods[0].workload
    is_annotated = any(OWNERS_ANNOTATION in pod.metadata.annotations for pod in pods)
    if is_annotated and workload.startswith(f"{HOST_OWNER_KIND}/"):
        return f"whose annotation {OWNERS_ANNOTATION} is malformed"
    if not has_pod_template(workload) and len(set(map(_containers, pods))) > 1:
        return "with different containers"
    return ""


def _containers(pod: Pod) -> frozenset[tuple[str, str]]:
    return frozenset((each.name, _image_name(each.image)) for each in pod.spec.containers)


def _image_name(image: str) -> str:
    """Replicas can differ in the registry, the tag and the digest, as they do in an upgrade."""
    return image.partition("@")[0].rpartition("/")[2].partition(":")[0]
