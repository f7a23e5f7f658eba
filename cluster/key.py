"""What identifies a pod: its namespace and its UID."""

from typing import NamedTuple


class PodId(NamedTuple):
    """Identifies one pod over time. Its name can be reused, and a restore copies its UID."""

    namespace: str
    uid: str
