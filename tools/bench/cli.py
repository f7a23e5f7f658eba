"""How long the command line takes: medians of five runs beside what they should be.

``make bench NAME=cli``. Nothing fails here: a busy machine is no fault. What is left of that are
the time of its processors, and the first line: no program of Python's is faster. An installed wheel
takes 3 to 5 ms less than this folder, for which Python looks at more ``.pth`` files.
"""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import chdir
from pathlib import Path
from resource import RUSAGE_CHILDREN, getrusage
from statistics import median
from typing import NamedTuple

from tools.bench.large_inputs import dump

RUNS = 5
PYTHON = Path(sys.executable)
USHER = PYTHON.with_name("usher")
ENVIRONMENT = {
    # Whoever installs a package has it compiled.
    name: value
    for name, value in os.environ.items()
    if name != "PYTHONDONTWRITEBYTECODE"
}
REQUEST = """\
apiVersion: lifecycle.k8s.io/v1alpha1
kind: EvictionRequest
metadata:
  name: drain-db-0
spec:
  target:
    pod: {name: db-0, uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  requester: ops.acme.io/drain
  intent: Eviction
"""
DOCUMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web-{0}
  namespace: shop
spec:
  template:
    spec:
      containers:
      - name: web
        image: nginx:1
---
"""


class Task(NamedTuple):
    """A command line, and the seconds that it may take."""

    name: str
    command: Sequence[str | Path]
    goal: float | None = None


def _tasks(folder: Path) -> Iterator[Task]:
    yield Task("python -c pass", [PYTHON, "-c", "pass"])
    yield Task("usher --help", [USHER, "--help"], 0.12)
    yield Task("usher version", [USHER, "version"], 0.2)
    (folder / "one.yaml").write_text(REQUEST, "utf-8")
    yield Task("one file", [USHER, "validate", folder / "one.yaml"], 0.5)
    many = folder / "many"
    many.mkdir()
    for number in range(1000):
        (many / f"{number}.yaml").write_text(REQUEST, "utf-8")
    yield Task("1,000 files", [USHER, "validate", many], 1.0)
    large = folder / "large.yaml"
    large.write_text("".join(map(DOCUMENT.format, range(20_000))), "utf-8")
    yield Task("20,000 documents in one file", [USHER, "validate", large], 5.0)


def _seconds(command: Sequence[str | Path]) -> tuple[float, float]:
    """How long a run takes, and how long processors work for it."""
    begin, before = time.perf_counter(), getrusage(RUSAGE_CHILDREN)
    subprocess.run(command, env=ENVIRONMENT, capture_output=True, check=True)
    after = getrusage(RUSAGE_CHILDREN)
    worked = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return time.perf_counter() - begin, worked


def plan_ratios(folder: Path) -> None:
    """Print how the CPU time of ``usher plan`` scales, and how it compares with ``status -f``."""

    def cpu(evictions: int, *command: str) -> float:
        file = folder / "dump.json"
        file.write_text(dump(evictions), "utf-8")
        return median(_seconds([USHER, *command, file])[1] for _ in range(RUNS))

    small, large, status = cpu(200, "plan"), cpu(2000, "plan"), cpu(2000, "status", "-f")
    print(f"plan, 2,000 evictions: {large:.2f} s of CPU time")
    print(f"  {large / small:.1f} times 200 evictions (goal: at most 12)")
    print(f"  {large / status:.1f} times status -f (goal: at most 5)")


def _hook_ratio(folder: Path) -> None:
    """Print the pre-commit hook's CPU time for one file, alone and among 2,000 without Usher."""
    (folder / ".git").mkdir(parents=True)
    (folder / "changed.yaml").write_text(DOCUMENT.format(0), "utf-8")

    def cpu() -> float:
        with chdir(folder):
            return median(
                _seconds([USHER, "validate", "--changed", "changed.yaml"])[1] for _ in range(RUNS)
            )

    alone = cpu()
    for number in range(500):
        app = folder / f"app-{number}"
        app.mkdir()
        (app / "kustomization.yaml").write_text("resources: [a.yaml, b.yaml, c.yaml]\n", "utf-8")
        for name in "abc":
            (app / f"{name}.yaml").write_text(DOCUMENT.format(name), "utf-8")
    among_many = cpu()
    print(f"hook, one file of 2,000: {among_many:.2f} s of CPU time")
    print(f"  {among_many / alone:.1f} times that file alone (goal: at most 2)")


def main() -> None:
    """Print a table."""
    with tempfile.TemporaryDirectory() as folder:
        print(f"{'':30} {'median':>9} {'goal':>8} {'CPU':>9}")
        for task in _tasks(Path(folder)):
            _seconds(task.command)  # compiles what has changed
            runs = zip(*(_seconds(task.command) for _ in range(RUNS)), strict=True)
            taken, worked = map(median, runs)
            goal = f"{task.goal:6.2f} s" if task.goal else " " * 8
            print(f"{task.name:30} {taken:7.3f} s {goal} {worked:7.3f} s")
        plan_ratios(Path(folder))
        _hook_ratio(Path(folder, "repository"))


if __name__ == "__main__":
    main()
