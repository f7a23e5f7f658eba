"""EvictionHolds under ``keepAvailable``, and the leader's answers to them."""

from drain.hold.phases import Attempt, Step, record_attempt
from drain.hold.workload_answer import WorkloadAnswer, record_answer
from rules.model.decode import decode_model
from rules.model.hold_record import Protection
from rules.model.policies import ResponderPolicy
from tests.builders.holds import NEW, at, inputs, stored

KEEP = decode_model(
    ResponderPolicy,
    {
        "metadata": {"name": "keep"},
        "spec": {"podSelector": {}, "wait": {"atMost": "10m", "keepAvailable": True}},
    },
)
WEB = "Deployment/web"
TURN = WorkloadAnswer(WEB, Protection.TURNS, has_turn=True, size=2)
NO_ROOM = WorkloadAnswer(WEB, Protection.TURNS, problem="pod web-1 is unavailable")
SURGED = WorkloadAnswer(WEB, Protection.SURGE)


def serving(*others, **changes):
    plain = inputs(KEEP, *others, **changes)
    return plain._replace(pod=plain.pod._replace(workload="its workload"))


def called(seen, hold=NEW, minutes=0):
    return stored(record_attempt(hold, Attempt(Step.ADMIT, seen, "jane"), at(minutes)))


def answered(answer, seen=None):
    seen = seen or serving()
    return record_answer(called(seen), answer, seen, at(0))
