"""Identifies one pod over time. Its name can be reused, and a restore copies its UID elsewhere."""

from typing import NamedTuple


class PodId(NamedTuple):
    namespace: str
    uid: str
