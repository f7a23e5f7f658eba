"""Usher survives an internal error. A simulation imports this fixture to fail on one."""

import pytest

from cluster.process.containment import FailureLog


@pytest.fixture(autouse=True)
def no_internal_errors():
    errors = []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(FailureLog, "report", lambda _log, _step, error, *_: errors.append(error))
        yield
    if errors:
        raise errors[0]
