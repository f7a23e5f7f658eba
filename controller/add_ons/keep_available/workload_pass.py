"""What one pass over a workload has read, and the answers that it is about to store. No I/O."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from controller.add_ons.keep_available.plan import Workload
from controller.workloads.index import CachedPod
from controller.workloads.turns import WorkloadTurn
from drain.hold.phases import HoldInputs
from drain.hold.workload_answer import WorkloadAnswer, needs_fresh_facts
from drain.objects.pdb import Pdb
from drain.sizes import Sizes
from rules.model.hold_record import EvictionHold
from rules.text.times import ZERO


class HeldPod(NamedTuple):
    hold: EvictionHold
    inputs: HoldInputs


class Facts(NamedTuple):
    """What a workload's answers rest on, besides its records."""

    replicas: Sequence[CachedPod]
    pdbs: Sequence[Pdb]
    inputs: Mapping[str, HoldInputs]
    """By pod UID, like the mappings of a plan."""
    sizes: Sizes
    doubtful: frozenset[str] = frozenset()
    """The UIDs of the ready replicas that the gate may have admitted while they were unready."""


class Tie(NamedTuple):
    """A pod's ``tied_to`` and ``awaits_neighbors`` as an applicant."""

    node: str = ""
    awaits_neighbors: bool = False


class Plan(NamedTuple):
    time: datetime
    workload: Workload
    called: Mapping[str, HeldPod]
    answers: Mapping[str, WorkloadAnswer]
    turn: WorkloadTurn

    @property
    def leaving(self) -> dict[str, WorkloadAnswer]:
        """The answers that let a pod go, and may be stored only if they rest on uncached reads."""
        return {
            uid: answer
            for uid, answer in self.answers.items()
            if needs_fresh_facts(self.called[uid].hold, answer, self.time)
        }

    def urgency(self, uid: str) -> tuple[bool, bool, datetime]:
        """Return a sort key: withdrawn turns, then turns with the oldest first, then the rest."""
        stored, has_turn = self.called[uid].hold.status.workload, self.answers[uid].has_turn
        return has_turn or not stored.has_turn(self.time), not has_turn, stored.turn_time or ZERO

    def withheld(self, problem: str) -> Plan:
        """Return the plan without the answers that let a pod go."""
        answers = dict(self.answers)
        for uid, answer in self.leaving.items():
            if answer.has_turn:
                answers[uid] = answer._replace(has_turn=False, problem=problem)
            else:
                del answers[uid]
        return self._replace(answers=answers)
