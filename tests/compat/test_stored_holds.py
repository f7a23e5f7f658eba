"""The EvictionHolds and node annotations of 472f305a, which stores format 5.

Its webhook and controller wrote holds.jsonl on a real API server, with ``annotateHeldNodes`` on.
The file also has the pods, nodes, policies and requests, all read at ``RECORDED``. Each pod has a
node of its own, and is named after what happened to it:

- ``waiting``, ``young``, ``probed``: a drain is held by a label, by ``minAge`` and by a probe.
- ``requested``: an EvictionRequest is held.
- ``responding``: a drain waits for a responder.
- ``released``, ``overridden``, ``expired``: the gate admitted a call, which a PDB then refused.
- ``abandoned``: the node was uncordoned during the hold.
- ``gone``: the pod was evicted after its hold.
- ``tainted``: cluster-autoscaler tainted the node, and there was no call.
- ``tainted-then-called``: the taint started the clock, and the autoscaler then called.
- ``called-then-tainted``, ``abandoned-then-tainted``: a call started the clock, before the taint.

The last four are ``deferred``. Their nodes are annotated, so the autoscaler has dropped its taints.
"""

import pytest

from drain.hold.autoscaler import OWNER_ANNOTATION, SCALE_DOWN_DISABLED, is_set_by_others
from rules.model.api import ObjectMeta
from rules.model.decode import decode_model
from rules.model.hold_record import EvictionHold, Phase
from tests.compat.recorded_holds import documents, hold_document
from tests.compat.recorded_objects import assert_nothing_lost

PHASES = {
    "waiting": Phase.WAITING,
    "young": Phase.WAITING,
    "probed": Phase.WAITING,
    "requested": Phase.WAITING,
    "responding": Phase.RESPONDING,
    "released": Phase.RELEASED,
    "overridden": Phase.RELEASED,
    "expired": Phase.RELEASED,
    "abandoned": Phase.ABANDONED,
    "gone": Phase.GONE,
    "tainted": Phase.ABANDONED,
    "tainted-then-called": Phase.WAITING,
    "called-then-tainted": Phase.WAITING,
    "abandoned-then-tainted": Phase.ABANDONED,
}
DEFERRED = [name for name in PHASES if "tainted" in name]


def node_document(pod):
    name = hold_document(pod)["spec"]["node"]
    (document,) = (each for each in documents("Node") if each["metadata"]["name"] == name)
    return document


@pytest.mark.parametrize("pod", PHASES)
def test_hold_decodes_in_full(pod):
    document = hold_document(pod)
    hold = decode_model(EvictionHold, document)
    assert_nothing_lost(document, hold)
    assert hold.status.phase == PHASES[pod]
    assert hold.is_overridden == (pod == "overridden")


@pytest.mark.parametrize("pod", DEFERRED)
def test_node_annotations_are_recognized_as_ushers_own(pod):
    metadata = node_document(pod)["metadata"]
    annotations = decode_model(ObjectMeta, metadata).annotations
    assert annotations == {SCALE_DOWN_DISABLED: "true", OWNER_ANNOTATION: "true"}
    assert not is_set_by_others(annotations)
