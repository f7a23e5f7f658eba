"""Which answers of a pass over a workload are stored first, and which need uncached reads."""

from controller.add_ons.keep_available.workload_pass import HeldPod, Plan
from drain.hold.workload_answer import WorkloadAnswer
from rules.model.hold_record import Protection
from tests.builders.availability_holds import NO_ROOM, TURN, WEB
from tests.wait.parts import record
from tests.wait.times import at

LEFT_TO_PDB = WorkloadAnswer(WEB, Protection.PDB)


def plan(answers, **turn_times):
    called = {uid: HeldPod(record(uid, turn_time=turn_times.get(uid)), None) for uid in answers}
    return Plan(at(5), None, called, answers, None)


def test_withdrawn_turns_are_stored_first_and_then_the_turns_that_are_about_to_lapse():
    answers = {"waiting": NO_ROOM, "recent": TURN, "old": TURN, "new": TURN, "withdrawn": NO_ROOM}
    pending = plan(answers, recent=at(3), old=at(1), withdrawn=at(4))
    assert sorted(answers, key=pending.urgency) == ["withdrawn", "new", "old", "recent", "waiting"]


def test_no_answer_that_lets_a_pod_go_is_stored_after_a_failed_read():
    pending = plan({"turn": TURN, "pdb": LEFT_TO_PDB, "waiting": NO_ROOM})
    assert pending.leaving == {"turn": TURN, "pdb": LEFT_TO_PDB}
    assert pending.withheld("cannot read").answers == {
        "turn": TURN._replace(has_turn=False, problem="cannot read"),
        "waiting": NO_ROOM,
    }
