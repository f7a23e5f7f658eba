"""Whether a drain is still running."""

from datetime import timedelta

import pytest

from drain.hold.drain import (
    WithdrawalCause,
    describe_withdrawal,
    drain_of_request,
    give_up_cause,
)
from drain.objects.node import NodeDrainState
from rules.model.api import EvictionRequest, ObjectMeta
from rules.model.lifecycle.request_metadata import AUTOSCALER_ANNOTATION, CORDONED_NODE_ANNOTATION
from tests.builders.holds import PATIENCE, at
from tests.builders.wait_policies import START

CORDONED = {CORDONED_NODE_ANNOTATION: "node-1"}
AUTOSCALER = CORDONED | {AUTOSCALER_ANNOTATION: "true"}


@pytest.mark.parametrize(
    ("annotations", "node", "minutes", "cause"),
    [
        ({}, NodeDrainState.NONE, 19, None),
        ({}, NodeDrainState.NONE, 20, WithdrawalCause.SILENCE),
        (CORDONED, NodeDrainState.CORDONED, 19, None),
        (CORDONED, NodeDrainState.CORDONED, 20, WithdrawalCause.SILENCE),
        (CORDONED, NodeDrainState.NONE, 1, WithdrawalCause.UNCORDONED),
        (CORDONED, None, 1, None),
        (AUTOSCALER, NodeDrainState.NONE, 19, None),
        (AUTOSCALER, NodeDrainState.NONE, 20, WithdrawalCause.SILENCE),
    ],
)
def test_drain_counts_as_abandoned_when_retries_stop_or_the_node_is_uncordoned(
    annotations, node, minutes, cause
):
    drain = drain_of_request(EvictionRequest(metadata=ObjectMeta(annotations=annotations)), START)
    assert give_up_cause(drain, node, PATIENCE, at(minutes)) is cause
    assert give_up_cause(drain, node, timedelta(), at(minutes)) is None


@pytest.mark.parametrize(
    ("cause", "words"),
    [
        (WithdrawalCause.SILENCE, "has not retried for 20m"),
        (WithdrawalCause.UNCORDONED, "node-1 was uncordoned"),
        (WithdrawalCause.PREEMPTED, "another pod waits for the same PDB"),
        (WithdrawalCause.REFUSED, "PodDisruptionBudget refuses"),
    ],
)
def test_each_cause_of_a_withdrawn_eviction_has_a_description(cause, words):
    assert words in describe_withdrawal(cause, "node-1", PATIENCE)
