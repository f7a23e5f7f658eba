"""A kind of problem or note. To add one, define it under findings/, and list it in catalog.py."""

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from cli._check.forecast import Forecast
from cli._check.pods import PodForecast
from cli._check.reading.state import ClusterState


class Occurrence(NamedTuple):
    """The report merges the occurrences that differ only in their subject."""

    subject: str
    """As in ``shop/Deployment/web`` or ``Node/node-1``."""
    message: str
    """Worded to follow the subject."""
    remedy: str


Finder = Callable[[Forecast], Iterable[Occurrence]]


class Finding(NamedTuple):
    name: str
    meaning: str
    """One sentence for ``usher explain``."""
    find: Finder
    is_note: bool = False
    """Whether it leaves the exit code at 0."""
    flag: str = ""
    """The flag of ``kubectl drain`` that answers the note."""
    is_abridged: bool = False
    """Whether only wide output has all of its messages, because a healthy cluster has many."""


def cluster_where(
    condition: Callable[[ClusterState], object], subject: str, message: str, remedy: str
) -> Finder:
    """Return a finder that reports ``subject`` once, if the cluster meets ``condition``."""

    def find(forecast: Forecast) -> Iterator[Occurrence]:
        if condition(forecast.state):
            yield Occurrence(subject, message, remedy)

    return find


def pods_where(
    condition: Callable[[PodForecast, ClusterState], object], message: str, remedy: str
) -> Finder:
    """Return a finder that reports the workload of each gated pod that meets ``condition``."""

    def find(forecast: Forecast) -> Iterator[Occurrence]:
        for each in forecast.gated:
            if condition(each, forecast.state):
                yield Occurrence(each.subject, message, remedy)

    return find
