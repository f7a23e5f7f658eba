"""Finds valid pods and workloads whose responders will not do what they say."""

from collections.abc import Iterator

from rules.api import Pod
from rules.field import Path
from rules.pod.responder_lists import responder_lists
from rules.policy._warnings import FieldWarning, responder_warnings


def pod_warnings(pod: Pod, root: Path) -> Iterator[FieldWarning]:
    """Yield :func:`responder_warnings` for the pod or pod template at ``root``."""
    for declared in responder_lists(pod, root):
        yield from responder_warnings(declared.responders, declared.path)
