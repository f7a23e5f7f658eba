"""Pytest fixture: one running oracle for the session.

A test module gets it by ``pytest_plugins = ("tests.oracle.fixtures",)``.
"""

from collections.abc import Iterator

import pytest

from tests.controlplane.availability import skip_or_fail
from tests.oracle.client import BINARY, Oracle
from tools.binaries import binary_path
from tools.binaries.cache import NoToolchainError

pytest_plugins = ("tests.controlplane.availability",)


@pytest.fixture(scope="session")
def oracle() -> Iterator[Oracle]:
    """Answers as Kubernetes does; built on the first use."""
    try:
        binary_path(BINARY)
    except NoToolchainError as error:
        skip_or_fail(str(error))
    with Oracle() as running:
        yield running
