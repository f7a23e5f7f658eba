"""Finds valid pods and workloads whose responders will not do what they say."""

from collections.abc import Iterator

from rules._warnings.policies import FieldWarning, responder_warnings, surge_value_warnings
from rules.api import Pod
from rules.field import Path
from rules.pod.responder_lists import responder_lists
from rules.policies import SURGE_RESPONDER


def pod_warnings(pod: Pod, root: Path) -> Iterator[FieldWarning]:
    """Yield the warnings about the responders and surge label of a pod or template at ``root``."""
    names: set[str] = set()
    for declared in responder_lists(pod, root):
        names.update(responder.name for responder in declared.responders)
        yield from responder_warnings(declared.responders, declared.path)
    if SURGE_RESPONDER not in names:  # the chart value surge.pods can select another value
        yield from surge_value_warnings(pod.metadata.labels, root)
