"""Commands suggest a connection problem only if there may be one."""

import pytest

from cli.connection.clients import explain_failure
from cli.connection.running_controller.pause import explain_slow_write
from cli.terminal.exits import ClusterError
from cluster.failures import Unreachable
from cluster.resources import EVICTIONS
from cluster.responses.decoding import RequestAttributes, failure_from_status

DENIED = 'admission webhook "rules.acme.io" denied the request: not today'


def response(code, message):
    return failure_from_status(
        code, {"message": message}, None, RequestAttributes("create", EVICTIONS)
    )


@pytest.mark.parametrize(
    ("code", "message", "advice"),
    [
        (400, DENIED, ""),
        (403, DENIED, ""),
        (500, DENIED, ""),
        (403, 'evictions "a" is forbidden: exceeded quota', ""),
        (422, "ValidatingAdmissionPolicy 'a' with binding 'a' denied request: no", ""),
        (500, 'Internal error occurred: failed calling webhook "rules.acme.io"', ""),
        (409, "the object has been modified", " Try again."),
        (429, DENIED, " Try again."),
    ],
)
def test_denial_is_not_reported_as_a_connection_problem(code, message, advice):
    assert explain_failure(response(code, message), page="") == f"{message}.{advice}"


@pytest.mark.parametrize("failure", [Unreachable("timed out"), response(502, "Bad Gateway")])
def test_missing_answer_is_reported_as_a_connection_problem(failure):
    assert "Is the API server up" in explain_failure(failure, page="")


@pytest.mark.parametrize(
    "failure", [Unreachable("timed out", is_slow=True), response(504, "Timeout: no answer")]
)
def test_slow_write_of_the_pause_names_webhooks_and_their_remedy(failure):
    with pytest.raises(ClusterError, match="exempt Leases from it") as raised, explain_slow_write():
        raise failure
    assert raised.value.exit_code == 3


@pytest.mark.parametrize("failure", [Unreachable("refused"), response(502, "Bad Gateway")])
def test_other_failure_of_the_pause_is_not_blamed_on_a_slow_webhook(failure):
    with pytest.raises(type(failure)), explain_slow_write():
        raise failure
