"""Gives every test a timeout, which includes its fixtures. pytest-timeout enforces it.

pyproject.toml has the timeout of a quick test. ``--timeout`` replaces all of them.
"""

import signal
from typing import Any, Final

import pytest

_SECONDS_BY_MARKER: Final = {"needs_go": 3600, "real_nodes": 3600, "e2e": 1200, "slow": 1200}
"""The first marker that a test has decides. One that needs Go may first compile Kubernetes."""
_REPEAT_SECONDS: Final = 10
_SETTINGS: Final = pytest.StashKey[Any]()


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.option.timeout is not None:
        return
    for item in items:
        markers = {marker.name for marker in item.iter_markers()}
        timeouts = [seconds for name, seconds in _SECONDS_BY_MARKER.items() if name in markers]
        if timeouts and "timeout" not in markers:
            item.add_marker(pytest.mark.timeout(timeouts[0]))


@pytest.hookimpl(wrapper=True)
def pytest_timeout_set_timer(item: pytest.Item, settings: Any):
    """Repeat the alarm. The first one may only end a task or callback that nothing awaits."""
    is_set = yield
    item.stash[_SETTINGS] = settings
    if settings.method == "signal":
        signal.setitimer(
            signal.ITIMER_REAL, settings.timeout, min(settings.timeout, _REPEAT_SECONDS)
        )
    return is_set


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo):
    """Stop the timer after a failure, because an alarm during its report would end the run."""
    if call.excinfo is not None:
        item.config.hook.pytest_timeout_cancel_timer(item=item)
    return (yield)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item):
    """Give the teardown a timer of its own, so that it cannot hang after a failure."""
    if _SETTINGS in item.stash:
        item.config.hook.pytest_timeout_cancel_timer(item=item)
        item.config.hook.pytest_timeout_set_timer(item=item, settings=item.stash[_SETTINGS])
    return (yield)
