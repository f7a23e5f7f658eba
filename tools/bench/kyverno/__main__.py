"""Compare the CPU time of ``usher validate`` and ``kyverno apply`` for the same pods and rules.

The programs take turns, so that a busy machine slows both. A slow run fails nothing, but a wrong
verdict does: the programs would not have done the same work.
"""

import argparse
import copy
import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from itertools import cycle
from pathlib import Path
from resource import RUSAGE_CHILDREN, getrusage
from statistics import median
from typing import NamedTuple

import yaml

from rules.model.api import RESPONDERS_ANNOTATION
from tools.bench.cli import ENVIRONMENT, USHER
from tools.binaries.download import downloaded
from tools.binaries.packages import KYVERNO

HERE = Path(__file__).parent
PODS_FILE = "pods.yaml"


class Responders(NamedTuple):
    """The priorities of a pod's responders, and the rule that they break, if any."""

    priorities: Sequence[int]
    broken_rule: str = ""


VALID = [Responders([10_000, 20_000])]
INVALID = [
    Responders([10_000, 100_001], "maximum-values"),
    Responders([10_000, 500], "unreserved-priorities"),
    Responders(range(10_000, 10_011), "max-items"),
]


class Pods(NamedTuple):
    """One input, whose pods take the variants in turn."""

    title: str
    number: int
    variants: Sequence[Responders]
    containers: int = 2


INPUTS = [
    Pods("1 valid pod", 1, VALID),
    Pods("200 valid pods", 200, VALID),
    Pods("200 invalid pods", 200, INVALID),
    Pods("200 invalid pods with six containers", 200, INVALID, containers=6),
]


class Program(NamedTuple):
    name: str
    command: Sequence[str | Path]
    denial: str
    """Matches each denial in the output, with the groups ``pod`` and ``rule``."""
    summary: str
    """Is in the output if the program has judged every pod."""


def write_pods(folder: Path, pods: Pods) -> dict[str, str]:
    """Write the pods to one file, and return the rule that each invalid pod breaks."""
    pod = yaml.safe_load((HERE / "pod.yaml").read_text("utf-8"))
    pod["spec"]["containers"] = [
        copy.deepcopy(container) | {"name": f"container-{number}"}  # a copy gets no YAML alias
        for number, container in zip(range(pods.containers), cycle(pod["spec"]["containers"]))
    ]
    documents, denials = [], {}
    for number, variant in zip(range(pods.number), cycle(pods.variants)):
        responders = [
            {"name": f"step-{index}.acme.io/drain", "priority": priority}
            for index, priority in enumerate(variant.priorities)
        ]
        name = pod["metadata"]["name"] = f"db-{number}"
        pod["metadata"]["annotations"][RESPONDERS_ANNOTATION] = json.dumps(responders)
        documents.append(yaml.dump(pod, Dumper=yaml.CSafeDumper, sort_keys=False))
        if variant.broken_rule:
            denials[name] = variant.broken_rule
    (folder / PODS_FILE).write_text("---\n".join(documents), "utf-8")
    return denials


def usher(executable: Path, pods: int, denied: int) -> Program:
    return Program(
        name="Usher",
        command=[executable, "validate", PODS_FILE],
        denial=r": error: .* \[(?P<rule>[a-z-]+)\] \(Pod shop/(?P<pod>\S+)\)",
        summary=rf"1 file, {pods} documents?: {denied} errors, \d+ warnings, 0 skipped",
    )


def kyverno(pods: int, denied: int) -> Program:
    executable, policy = downloaded(KYVERNO) / "kyverno", HERE / "policy.yaml"
    passed = pods * len(INVALID) - denied  # the policy has one rule for each invalid variant
    return Program(
        name="Kyverno",
        command=[executable, "apply", policy, "--resource", PODS_FILE],
        denial=r"resource shop/Pod/(?P<pod>\S+) failed:\n1 - (?P<rule>[a-z-]+) ",
        summary=f"pass: {passed}, fail: {denied}, warn: 0, error: 0, skip: 0",
    )


def cpu_seconds(program: Program, folder: Path, denials: dict[str, str]) -> float:
    """Run a program once, without a cluster, and check its verdict on each pod."""
    kubeconfig = folder / "kubeconfig"
    kubeconfig.touch()
    environment = ENVIRONMENT | {"KUBECONFIG": str(kubeconfig), "NO_COLOR": "1"}
    before = getrusage(RUSAGE_CHILDREN)
    done = subprocess.run(
        program.command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    after = getrusage(RUSAGE_CHILDREN)
    output = done.stdout + done.stderr
    found = {each["pod"]: each["rule"] for each in re.finditer(program.denial, output)}
    has_judged_all = re.search(program.summary, output)
    if found != denials or not has_judged_all or done.returncode != (1 if denials else 0):
        sys.exit(f"{output}\nerror: {program.name} did not give the expected verdicts")
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def compare(
    programs: Sequence[Program], folder: Path, denials: dict[str, str], rounds: int
) -> None:
    """Print each program's CPU time, and its ratio to the first one's in the same round."""
    for program in programs:
        cpu_seconds(program, folder, denials)  # compiles what has changed, and fills the page cache
    seconds: dict[str, list[float]] = {program.name: [] for program in programs}
    for number in range(rounds):
        first = number % len(programs)
        for program in (*programs[first:], *programs[:first]):
            seconds[program.name].append(cpu_seconds(program, folder, denials))
    (peer, peer_seconds), *others = seconds.items()
    print(f"  {peer:8} {median(peer_seconds):5.2f} s")
    for name, own_seconds in others:
        ratios = [own / other for own, other in zip(own_seconds, peer_seconds, strict=True)]
        ratio = f"{median(ratios):.2f} times {peer} ({min(ratios):.2f} to {max(ratios):.2f})"
        print(f"  {name:8} {median(own_seconds):5.2f} s  {ratio}")


def main() -> None:
    """Print the medians for each input."""
    parser = argparse.ArgumentParser(prog="python -m tools.bench.kyverno", description=__doc__)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--baseline", type=Path, help="another usher executable to compare")
    options = parser.parse_args()
    print(f"CPU time, medians of {options.rounds} rounds (goal: at most 0.7 times Kyverno)")
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        for pods in INPUTS:
            denials = write_pods(folder, pods)
            programs = [kyverno(pods.number, len(denials)), usher(USHER, pods.number, len(denials))]
            if options.baseline:
                baseline = usher(options.baseline.absolute(), pods.number, len(denials))
                programs.append(baseline._replace(name="Baseline"))
            kilobytes = (folder / PODS_FILE).stat().st_size / pods.number / 1000
            print(f"{pods.title}, {kilobytes:.1f} kB each")
            compare(programs, folder, denials, options.rounds)


if __name__ == "__main__":
    main()
