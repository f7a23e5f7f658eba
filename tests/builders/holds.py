"""EvictionHolds and their inputs, after the calls, probes and reviews that a test names."""

from datetime import timedelta

from msgspec.structs import replace

from drain.hold.node import NodeState
from drain.hold.phases import Attempt, HoldInputs, Source, Step, decide_hold, record_attempt
from drain.hold.probes import ProbeResult, record_probe
from drain.hold.review import Observation, OpenRequests, review_hold
from drain.objects.node import NodeDrainState
from rules.model.api import PodReference
from rules.model.decode import decode_model
from rules.model.hold_record import RELEASE_ANNOTATION, new_hold
from rules.model.policies import ResponderPolicy
from rules.policy.conditions.condition import WaitingPod
from tests.builders.wait_policies import MINUTE, START

SECOND = timedelta(seconds=1)
PATIENCE = 20 * MINUTE
GIVEN_UP = 25
"""The minutes after a recorded call at which it is certain that none came for ``PATIENCE``."""
REQUESTED = OpenRequests(awaits_responders=True)
CORDONED, OPEN = NodeState(NodeDrainState.CORDONED), NodeState(NodeDrainState.NONE)
NEW = new_hold("shop", PodReference(name="runner", uid="uid"), "node-1")
WAITS = {
    "busy": {"atMost": "4h", "while": {"matchLabels": {"busy": "true"}}},
    "job": {"atMost": "1h"},
    "old": {"atMost": "9h", "minAge": "5h"},
    "window": {"atMost": "20h", "windows": [{"from": "18:00", "for": "3h"}]},
    "probe": {"atMost": "30m", "until": {"httpGet": {"port": "admin"}}},
}


def policy(name, **changes):
    spec = {"podSelector": {}, "wait": WAITS[name] | changes}
    return decode_model(ResponderPolicy, {"metadata": {"name": name}, "spec": spec})


def inputs(*policies, busy=True, node=CORDONED, **changes):
    policies = [policy(each) if isinstance(each, str) else each for each in policies]
    return HoldInputs(WaitingPod(START, {"busy": str(busy).lower()}, policies), node, **changes)


def at(minutes):
    return START + minutes * MINUTE


def stored(hold):
    return replace(hold, metadata=replace(hold.metadata, resource_version="1"))


def call(hold, seen, minutes=0, step=Step.ADMIT, caller="jane", source=Source.CALL):
    changed = record_attempt(hold, Attempt(step, seen, caller, source), at(minutes))
    return changed if changed is hold else stored(changed)


def retry(hold, seen, first, last):
    """Call once an hour from minute ``first``, and at minute ``last``."""
    for minutes in (*range(first, last, 60), last):
        hold = call(hold, seen, minutes)
    return hold


def request(hold, seen, minutes=0):
    return call(hold, seen, minutes, Step.PROCEED, "ops.acme.io/drain", Source.REQUEST)


def review(hold, minutes, seen=None, patience=PATIENCE, **observed):
    observation = Observation(seen or inputs(), **observed)
    return review_hold(hold, observation, patience, at(minutes)).hold


def responding(minutes):
    """The gate's request while the responders work, with its last call."""
    return OpenRequests(awaits_responders=True, gate_call=at(minutes))


def probe(hold, minutes, problem=""):
    return record_probe(hold, ProbeResult(problem, at(minutes), is_met=not problem))


def limit(hold, seen, minutes):
    """The minute at which a call at ``minutes`` is told that the hold ends, or None."""
    until = decide_hold(hold, seen, at(minutes)).until
    return until and (until - START) / MINUTE


def overridden(hold):
    annotations = {RELEASE_ANNOTATION: "true"}
    return replace(hold, metadata=replace(hold.metadata, annotations=annotations))


def staggered_policies(count):
    """Policies whose daily windows follow each other, and some that wait for the pod's work."""

    def wait(number):
        minute = number * 24 * 60 // count
        window = {"from": f"{minute // 60:02}:{minute % 60:02}", "for": "1h"}
        return {"atMost": "24h", "windows": [window]} if number % 5 else WAITS["busy"]

    documents = (
        {"metadata": {"name": f"p{number}"}, "spec": {"podSelector": {}, "wait": wait(number)}}
        for number in range(count)
    )
    return [decode_model(ResponderPolicy, each) for each in documents]
