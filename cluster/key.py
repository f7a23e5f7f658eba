"""What identifies a Kubernetes object: its namespace, and its name or UID."""

from typing import NamedTuple

from drain.objects.key import Key

__all__ = ["Key", "PodId"]


class PodId(NamedTuple):
    """Identifies one pod over time. Its name can be reused, and a restore copies its UID."""

    namespace: str
    uid: str
