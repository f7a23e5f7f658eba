"""When the controller removes the held label, and when it gives up a wait."""

from datetime import timedelta

import pytest

from controller.gate._hold_planning import HoldState, plan_hold
from controller.gate.planning import IDLE_TIMEOUT, WithdrawalCause
from rules._holds import HELD_LABEL, WAIT_REASON_ANNOTATION, WAIT_START_ANNOTATION
from rules.api import EVICTOR, Eviction, EvictionRequest, PodReference
from rules.decode import decode_model
from rules.node_drain import NodeDrainState
from rules.request_metadata import (
    AUTOSCALER_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
    QUEUED_ANNOTATION,
)
from rules.times import format_time
from tests.webhook.gate.world import FAILOVER, ended, under_way
from tests.webhook.reviews import NOW, POD_UID
from webhook.gate.calls import request_document

WAITING = {WAIT_REASON_ANNOTATION: "busy", WAIT_START_ANNOTATION: format_time(NOW)}
CORDONED = WAITING | {CORDONED_NODE_ANNOTATION: "n0"}
UNMARK = {"labels": {HELD_LABEL: None}}
RESPONDING, EVICTING = (decode_model(Eviction, under_way(name)) for name in (FAILOVER, EVICTOR))


def request(annotations=None, intent="Withdrawn", failure=""):
    document = request_document("default", PodReference(name="web-0", uid=POD_UID), "jane", NOW)
    document["metadata"]["labels"][HELD_LABEL] = "true"
    document["metadata"]["annotations"] |= annotations or {}
    document["metadata"]["generation"] = 1
    document["spec"]["intent"] = intent
    if failure:
        conditions = ended(failure)["status"]["conditions"]
        document["status"] = {"observedGeneration": 1, "conditions": conditions}
    return decode_model(EvictionRequest, document)


def plan(state, minutes=0, patience=IDLE_TIMEOUT):
    return plan_hold(state, NOW + timedelta(minutes=minutes), patience)


@pytest.mark.parametrize(
    "state",
    [
        HoldState(request(WAITING)),
        HoldState(request({WAIT_REASON_ANNOTATION: "busy"}), EVICTING),
        HoldState(request({QUEUED_ANNOTATION: format_time(NOW)})),
        HoldState(request(intent="Eviction")),
        HoldState(request(intent="Eviction"), RESPONDING),
        HoldState(request(intent="Eviction", failure="CanceledDueToNoRequesters")),
    ],
)
def test_label_stays_until_the_pod_leaves(state):
    assert plan(state).metadata is None
    assert plan(state._replace(is_pod_leaving=True)).metadata == UNMARK


@pytest.mark.parametrize(
    "state",
    [
        HoldState(request()),
        HoldState(request(intent="Eviction"), EVICTING),
        HoldState(request(intent="Eviction", failure="DeadlineExceeded")),
    ],
)
def test_label_is_removed_when_the_hold_has_ended(state):
    assert plan(state).metadata == UNMARK


@pytest.mark.parametrize(
    ("annotations", "minutes", "cause"),
    [
        (CORDONED, 0, WithdrawalCause.UNCORDONED),
        (WAITING, 20, WithdrawalCause.SILENCE),
        (CORDONED | {AUTOSCALER_ANNOTATION: "true"}, 20, WithdrawalCause.SILENCE),
        ({WAIT_REASON_ANNOTATION: "only the evictor was held"}, 0, None),
    ],
)
def test_abandoned_wait_loses_its_clock(annotations, minutes, cause):
    state = HoldState(request(annotations), node="n0", drain=NodeDrainState.NONE)
    planned = plan(state, minutes)
    assert planned.cause is cause
    assert planned.metadata["annotations"][WAIT_START_ANNOTATION] is None
    assert planned.metadata["labels"] == UNMARK["labels"]
    if minutes:
        assert plan(state, minutes - 1).metadata is None


def test_short_patience_outlasts_the_interval_between_recorded_retries():
    state = HoldState(request(WAITING))
    assert plan(state, 6, timedelta(minutes=1)).metadata is None
    assert plan(state, 7, timedelta(minutes=1)).cause is WithdrawalCause.SILENCE
    assert plan(state, 9999, timedelta()).metadata is None


@pytest.mark.parametrize("drain", [NodeDrainState.CORDONED, NodeDrainState.AUTOSCALER])
def test_drain_of_the_node_is_recorded(drain):
    changes = plan(HoldState(request(WAITING), node="n0", drain=drain)).metadata["annotations"]
    assert changes[CORDONED_NODE_ANNOTATION] == "n0"
    assert (AUTOSCALER_ANNOTATION in changes) is (drain is NodeDrainState.AUTOSCALER)
