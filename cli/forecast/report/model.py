"""The result of ``usher check``."""

from datetime import datetime, timedelta
from typing import NamedTuple

from cli.forecast.prediction.interruptions import Interruption
from cli.forecast.prediction.outages import Outage
from cli.forecast.prediction.outcome import Outcome, Protection


class Problem(NamedTuple):
    name: str
    """The kind of problem, as catalog.py lists it."""
    subjects: tuple[str, ...]
    message: str
    """Worded to follow the name of one subject."""
    remedy: str


class WorkloadReport(NamedTuple):
    namespace: str
    name: str
    """As in ``Deployment/web``."""
    pods: int
    protections: dict[Protection, int]
    """How many of the pods have each protection."""
    outcome: Outcome
    longest_hold: timedelta
    """Of any one pod."""


class NodeReport(NamedTuple):
    name: str
    pods: int
    outcome: Outcome
    longest_hold: timedelta
    """Of the pods that are not blocked."""
    causes: tuple[str, ...]
    """The workloads that block the drain, or else the one that holds it longest."""


class Verdict(NamedTuple):
    """Each list holds subjects, as problems do."""

    hangs: tuple[str, ...] = ()
    may_hang: tuple[str, ...] = ()
    goes_down: tuple[str, ...] = ()
    may_go_down: tuple[str, ...] = ()
    operator_moves: tuple[str, ...] = ()
    in_turn: timedelta = timedelta()
    """The holds and grace periods of all nodes, if one is drained after the other."""
    together: timedelta | None = None
    """The same if all are drained at once. None unless nodes are selected."""
    outages: tuple[Outage, ...] = ()
    has_unknown_operator: bool = False
    """Whether ``operator_moves`` relies on an operator whose behavior is unknown."""
    runs_twice: tuple[str, ...] = ()
    """The single replicas that surge replaces, although they have not asked for it."""
    stays_down: tuple[str, ...] = ()
    """The part of ``goes_down`` that no uncordon brings back, because Usher denies the new pods."""
    not_checked: tuple[str, ...] = ()
    """The workloads whose replacements may not start for a reason that was not evaluated."""
    interruptions: tuple[Interruption, ...] = ()
    """The running Jobs, and other pods that run to completion, that the drain does not wait for."""
    capped: tuple[str, ...] = ()
    """The workloads that surge could replace, if their autoscaler allowed one more pod."""
    fails: tuple[str, ...] = ()
    """The part of ``hangs`` whose evictions the API server denies, which ends kubectl's drain."""


class Scope(NamedTuple):
    """The part of the cluster that was checked. An empty field does not narrow it."""

    namespace: str = ""
    nodes: tuple[str, ...] = ()
    selector: str = ""
    """The label selector that found ``nodes``."""


class Report(NamedTuple):
    now: datetime
    installation: dict[str, str]
    """A description of each component."""
    workloads: tuple[WorkloadReport, ...]
    nodes: tuple[NodeReport, ...]
    problems: tuple[Problem, ...]
    notes: tuple[Problem, ...]
    is_installed: bool
    verdict: Verdict = Verdict()
    ignored: tuple[Problem, ...] = ()
    """The findings that ``--ignore`` accepts."""
