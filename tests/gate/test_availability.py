"""Responders that make their pods unready cost no more availability than the PDB allows.

Set USHER_TEST_GATE_SCHEDULES to run more schedules.
"""

import os
import re
from collections import Counter

from rules.model.lifecycle.request_metadata import BLOCKER_ANNOTATION
from tests.gate.model.slot_model import LONGEST, Schedule

SCHEDULES = int(os.environ.get("USHER_TEST_GATE_SCHEDULES", "400"))
REMEDY = re.compile("needs more healthy pods|add a replica")


def check(seed: int) -> str:
    """Compare a schedule with its control, and return how it ended."""
    control, gated = Schedule(seed, has_usher=False), Schedule(seed, has_usher=True)
    desired = control.status["desiredHealthy"]
    control.play()
    gated.play()
    assert gated.violations == [], seed
    assert gated.now < LONGEST, f"{seed} loops"
    # Usher cannot hold a deletion, which may hit a sibling of a pod that has already started.
    deleted = gated.incident in ("rollout", "deletion")
    assert gated.fewest_ready >= min(control.fewest_ready, desired) - deleted, seed
    if not gated.remaining:
        return "finished"
    assert all(pod.is_ready for pod in gated.remaining), seed
    if control.remaining:
        return "blocked, like the control"
    requests = [request for pod in gated.remaining for request in pod.requests.values()]
    reasons = " ".join(each.get(BLOCKER_ANNOTATION, "") for each in requests)
    if "AlwaysAllow" in reasons or (gated.incident and REMEDY.search(reasons)):
        return "names its remedy"
    # The control was faster than the incident. Now the PDB would refuse it too.
    assert gated.incident, seed
    assert gated.count()["disruptionsAllowed"] == 0, seed
    return "blocked by the incident"


def test_drains_keep_the_pdb_and_finish_or_name_their_remedy():
    outcomes = Counter(map(check, range(SCHEDULES)))
    print(dict(outcomes))
    assert {"finished", "blocked, like the control", "names its remedy"} <= outcomes.keys()
