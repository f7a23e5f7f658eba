"""A pytest plugin for CI: it prints each failure at once, and the slowest files at the end."""

from collections import Counter

import pytest

_SLOWEST = 20
_SECTION_CHARACTERS = 4000


class Reporting:
    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._seconds: Counter[str] = Counter()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._seconds[report.nodeid.partition("::")[0]] += report.duration
        if report.failed:
            terminal = self._config.pluginmanager.get_plugin("terminalreporter")
            terminal.write(f"\nFAILED {report.nodeid} ({report.when})\n{report.longreprtext}\n")
            for title, text in report.sections:
                terminal.write(f"--- {title}\n{text[-_SECTION_CHARACTERS:]}\n")
            terminal.flush()

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        terminalreporter.section("slowest files")
        for file, seconds in self._seconds.most_common(_SLOWEST):
            terminalreporter.write_line(f"{seconds:5.0f} s  {file}")
