"""Keeps the settings of a developer's shell from changing a test's result."""

import os
from collections.abc import Iterator
from fnmatch import fnmatchcase
from typing import Final

import pytest

# It keeps the proxies for downloads, so it must be imported before they are removed.
import tools.binaries.network  # noqa: F401

_REMOVED: Final = (
    # Colors and the terminal
    *("*COLOR*", "COLUMNS", "LINES", "TERM", "TERM_*", "TTY_*", "*PAGER"),
    # Proxies
    *("*_PROXY", "*_proxy"),
    # The language of other programs' messages
    *("LANG", "LANGUAGE", "LC_*"),
    # The settings of Usher, and of the programs that the tests run
    *("USHER_*", "HELM_*", "KUBECTL_*", "KUBERC", "KUBERNETES_*", "KUSTOMIZE_*", "GIT_*"),
    *("BASH_ENV", "CDPATH", "ENV", "MAKEFLAGS", "MAKELEVEL", "MFLAGS", "SHELLOPTS"),
    *("PYTHONDEVMODE", "PYTHONIOENCODING", "PYTHONOPTIMIZE", "PYTHONSAFEPATH", "PYTHONWARNINGS"),
    # The options of this run, which a pytest inside a test must not follow
    *("PYTEST_ADDOPTS", "PYTEST_TIMEOUT"),
)
_KEPT: Final = ("USHER_TEST_*", "GIT_SSL_*")
_SET: Final = {
    # No test may reach the cluster in the developer's kubeconfig.
    "KUBECONFIG": os.devnull,
    # Nor may it follow the developer's Git configuration, which might sign every commit.
    "GIT_CONFIG_GLOBAL": os.devnull,
}


@pytest.fixture(autouse=True, scope="session")
def _neutral_environment() -> Iterator[None]:
    """Remove the variables. A module that needs one, such as a size, reads it at its import."""
    with pytest.MonkeyPatch.context() as patch:
        for name in list(os.environ):
            if _matches(name, _REMOVED) and not _matches(name, _KEPT):
                patch.delenv(name)
        for name, value in _SET.items():
            patch.setenv(name, value)
        yield


def _matches(name: str, patterns: tuple[str, ...]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)
