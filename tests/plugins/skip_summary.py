"""Collects the skipped tests of several runs of pytest, so that ``make test`` can end with them.

``pytest --skips FILE`` appends to the file, and ``python -m tests.plugins.skip_summary FILE``
prints each reason once.
"""

import json
import sys
from collections import defaultdict
from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--skips", type=Path, metavar="FILE", help="Append the skipped tests to FILE.")


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    is_worker = hasattr(config, "workerinput")  # xdist's main process gets all of their reports
    if (path := config.option.skips) is None or is_worker:
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a", encoding="utf-8") as file:
        for report in terminalreporter.stats.get("skipped", ()):
            _, _, reason = report.longrepr
            skip = {"file": report.fspath, "reason": reason.removeprefix("Skipped: ")}
            print(json.dumps(skip), file=file)


def summary(path: Path) -> str:
    files_by_reason = defaultdict(list)
    for line in path.read_text(encoding="utf-8").splitlines():
        skip = json.loads(line)
        files_by_reason[skip["reason"]].append(skip["file"])
    if not files_by_reason:
        return "No test was skipped."
    lines = ["These tests were skipped:"]
    for reason, files in sorted(files_by_reason.items()):
        lines.append(f"{len(files):6} in {_describe(sorted(set(files)))}: {reason}")
    return "\n".join(lines)


def _describe(files: list[str]) -> str:
    return files[0] if len(files) == 1 else f"{len(files)} files, such as {files[0]}"


if __name__ == "__main__":
    print(summary(Path(sys.argv[1])))
