"""A permission is missing only if the process never had it, and has been refused for seconds."""

import asyncio
from contextlib import suppress

import pytest

from cluster.failures import ClusterFailure, Forbidden, ServerFailure
from cluster.resources import POLICIES
from cluster.responses.decoding import RequestAttributes, failure_from_status
from cluster.responses.missing_permissions import (
    PermissionHistory,
    is_permission_missing,
    is_refusal_final,
    retry_until_decided,
)
from tests.fakes import virtual_time

STATUS = {"message": 'responderpolicies is forbidden: User "usher" cannot list resource'}
EVERYWHERE = ""


def respond(history, code, namespace="shop"):
    call = RequestAttributes("list", POLICIES, namespace)
    with history.tracking(call):
        if code != 200:
            raise failure_from_status(code, STATUS, None, call)


async def last_failure(responses):
    """Play responses, each a tuple of the seconds before it, its code and perhaps a namespace."""
    history, failures = PermissionHistory(), []
    for seconds, *response in responses:
        await asyncio.sleep(seconds)
        try:
            respond(history, *response)
        except ClusterFailure as failure:
            failures.append(failure)
    return failures[-1]


@pytest.mark.parametrize(
    ("responses", "wanted"),
    [
        ([(0, 403)], "unknown"),
        ([(0, 403), (4, 403)], "unknown"),
        ([(0, 403), (5, 403)], "missing"),
        ([(0, 403), (6, 403)], "missing"),
        ([(0, 500), (1, 429), (1, 403), (6, 403)], "missing"),
        ([(0, 401), (600, 401)], "unknown"),
        ([(0, 401), (600, 403)], "unknown"),
        ([(0, 200), (1, 403), (50, 403)], "unknown"),
        ([(0, 404), (1, 403), (50, 403)], "unknown"),
        ([(0, 200), (1, 403), (59, 403)], "unknown"),
        ([(0, 200), (1, 403), (60, 403)], "revoked"),
        ([(0, 200), (1, 403), (70, 403)], "revoked"),
        ([(0, 403), (1, 200), (600, 403)], "unknown"),
        ([(0, 403), (1, 200, EVERYWHERE), (600, 403), (6, 403)], "unknown"),
        ([(0, 403, EVERYWHERE), (6, 403)], "missing"),
        ([(0, 403, EVERYWHERE), (1, 200), (600, 403)], "unknown"),
        ([(0, 200, "bank"), (1, 403), (6, 403)], "missing"),
    ],
    ids=str,
)
def test_earlier_responses_decide_what_a_refusal_means(responses, wanted):
    failure = virtual_time.run(last_failure(responses), "cluster")
    assert is_permission_missing(failure) == (wanted == "missing")
    assert is_refusal_final(failure) == (wanted != "unknown")


def test_admission_that_is_not_ready_is_a_server_failure_and_no_denial():
    status = {"message": 'responderpolicies "a" is forbidden: not yet ready to handle request'}
    failure = failure_from_status(403, status, None, RequestAttributes("patch", POLICIES))
    assert isinstance(failure, ServerFailure)


def test_terminating_namespace_is_no_missing_permission():
    assert not is_permission_missing(Forbidden("terminating", "create", is_terminating=True))


@pytest.mark.parametrize("code", [401, 403])
@pytest.mark.parametrize(("refusals", "wanted"), [(3, "read"), (100, None)])
def test_retry_outlasts_a_moment_but_not_a_lasting_refusal(code, refusals, wanted):
    history, codes = PermissionHistory(), iter([code] * refusals)

    async def read():
        respond(history, next(codes, 200))
        return "read"

    async def result():
        with suppress(Forbidden):
            return await retry_until_decided(read)

    assert virtual_time.run(result(), "cluster") == wanted
