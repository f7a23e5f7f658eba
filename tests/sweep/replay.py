"""Prints one trial's requests, pods and logs. A failure of the sweep gives the arguments.

PYTHONHASHSEED=0 python -m tests.sweep.replay SCENE [USER KIND ERROR START broken|intact]
"""

import shlex
import sys

from tests.fakes.hold_cluster import BEGIN
from tests.sweep.faults import Fault
from tests.sweep.scenes import SCENES
from tests.sweep.trial import play


def command(scene, fault):
    watches = "broken" if fault.breaks_watches else "intact"
    arguments = [scene, fault.user, fault.kind, fault.error, str(fault.start), watches]
    return f"PYTHONHASHSEED=0 python -m {__spec__.name} {shlex.join(arguments)}"


def report(scene, *fault):
    trial = play(SCENES[scene], _parse_fault(*fault) if fault else None)
    sections = {
        "Requests": map(_describe, trial.network.exchanges),
        f"Cluster (the scene starts at {BEGIN})": trial.cluster.timeline,
        "Logs": (str(each) for each in trial.logs if each["log_level"] != "debug"),
        "Output": trial.output.getvalue().splitlines(),
        "Violations": trial.violations or ["none"],
    }
    return "\n".join("\n  ".join([f"{title}:", *lines]) for title, lines in sections.items())


def _parse_fault(user, kind, error, start, watches):
    return Fault(user, kind, error, float(start), watches == "broken")


def _describe(exchange):
    request, mark = exchange.request, "FAULT " if exchange.is_failed else ""
    subject = f"{request.kind} {request.name}".strip()
    return f"{exchange.time:.3f} {request.user}: {subject}: {mark}{exchange.result}"


if __name__ == "__main__":
    print(report(*sys.argv[1:]))
