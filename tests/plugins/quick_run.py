"""Makes a bare ``pytest`` run only the quick tests, because all tests take hours.

A default ``-m`` in pyproject.toml would also apply to a run that names a slow file, and silently
leave out its tests.
"""

from typing import Final

import pytest

_QUICK: Final = "not (e2e or slow or real_nodes)"
_IS_QUICK_RUN: Final = pytest.StashKey[bool]()


def pytest_configure(config: pytest.Config) -> None:
    config.stash[_IS_QUICK_RUN] = not config.option.markexpr and _names_a_whole_suite(config)
    if config.stash[_IS_QUICK_RUN]:
        config.option.markexpr = _QUICK


def _names_a_whole_suite(config: pytest.Config) -> bool:
    """Whether the run has no path, or one such as ``.`` that contains all of tests/."""
    if config.args_source is not pytest.Config.ArgsSource.ARGS:
        return True
    tests = (config.rootpath / "tests").resolve()
    paths = (config.invocation_params.dir / argument for argument in config.args)
    return any(tests.is_relative_to(path.resolve()) for path in paths)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config):
    yield
    if config.stash[_IS_QUICK_RUN]:
        terminalreporter.write_line(
            "Only the quick tests were selected. `make test` adds the linters and the core "
            "end-to-end tests, and `make test-all` runs the rest."
        )
