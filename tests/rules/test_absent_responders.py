"""When a responder counts as not running."""

from datetime import timedelta

import pytest

from rules.model.api import EVICTOR
from rules.model.lifecycle.absent_responders import absent_responder_message
from rules.model.lifecycle.turns import ActiveResponder
from tests.fakes.api_store import START

TURN = ActiveResponder("db.acme.io/failover", 1, 1, start_time=START)


@pytest.mark.parametrize(
    ("changes", "seconds", "is_absent"),
    [
        ({}, 89, False),
        ({}, 90, True),
        ({"heartbeat_time": START}, 600, False),
        ({"message": "Failed: OSError (see the responder's log)"}, 600, False),
        ({"expected_completion_time": START + timedelta(hours=1)}, 600, False),
        ({"denied_by": "responder-identity"}, 600, False),
        ({"responder": EVICTOR}, 600, False),
        ({"start_time": None}, 600, False),
    ],
)
def test_responder_is_reported_as_not_running_if_its_first_heartbeat_is_overdue(
    changes, seconds, is_absent
):
    message = absent_responder_message(TURN._replace(**changes), START + timedelta(seconds=seconds))
    assert message.startswith("responder db.acme.io/failover is not running") is is_absent
