"""A pytest plugin that skips tests whose binaries are unavailable, and reports what really ran.

PYTEST_DONT_REWRITE: it asserts nothing, and fixtures import it before pytest registers it.
"""

import os
from collections.abc import Generator
from typing import NoReturn

import pytest

from tools.binaries.cache import NoToolchainError

_PREFIX = "unavailable: "


def skip_or_fail(reason: str) -> NoReturn:
    """Skip the test. In CI fail it, because a skip would hide a broken set-up."""
    if os.environ.get("CI", "").lower() == "true":
        pytest.fail(reason, pytrace=False)
    pytest.skip(_PREFIX + reason)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call() -> Generator[None]:
    try:
        return (yield)
    except NoToolchainError as error:
        skip_or_fail(str(error))


pytest_runtest_setup = pytest_runtest_call


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print each cause once. The reports are used because they also come from xdist workers."""
    stats = terminalreporter.stats
    reasons = {each.longrepr[2].partition(_PREFIX)[2] for each in stats.get("skipped", ())}
    for reason in sorted(reasons - {""}):
        terminalreporter.write_line(f"end-to-end tests were skipped: {reason}", yellow=True)
    if passed := sum({"core", "e2e"} <= set(each.keywords) for each in stats.get("passed", ())):
        terminalreporter.write_line(f"{passed} core tests passed on a real Kubernetes API server")
    if passed := sum("real_nodes" in each.keywords for each in stats.get("passed", ())):
        terminalreporter.write_line(f"{passed} tests passed with Usher's image on real kubelets")
