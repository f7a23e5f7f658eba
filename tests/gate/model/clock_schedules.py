"""Draws the clock model's schedules: a pod, its conditions over time, and its tool."""

import math
from dataclasses import dataclass, replace

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.clock_rule import DAY, ORDER, Pod, Policy

PER_CLUSTER = 5
PATIENCE = 420
ATTEMPT, UNNEEDED = 25, 120
"""cluster-autoscaler's times, at about a fifth of their defaults."""
PERIODS = {"kubectl": 5, "cluster-api": 20, "autoscaler": 10, "usher drain": None, "request": None}
LONG_GAPS = (100 * 60, 130 * 60, 2 * DAY + 300)


@dataclass
class Schedule:
    name: str
    pod: Pod
    tool: str
    gap: tuple[float, float, bool]
    """When the tool gives up, when it returns, and whether it uncordons in between."""
    refused_until: float
    """A PDB refuses the eviction until then."""
    override: float
    """When an operator annotates the record."""
    left: float | None = None
    uid: str = ""

    @classmethod
    def draw(cls, name, chance, long_gap):
        def policy():
            drawn = chance.choices([*ORDER, "label", "probe"], k=chance.choice([1, 1, 1, 2]))
            kinds = tuple(dict.fromkeys(drawn))
            times = chance.choice([30, 70, 150]), BEGIN + chance.choice([60, 120, 180])
            return Policy(("job",) if "job" in kinds else kinds, *times, chance.choice([45, 9000]))

        gives_up = BEGIN + chance.choice([10, 10, 45, 100, math.inf, math.inf])
        returns = gives_up + (long_gap or chance.choice([20, 100, 200, 200, 480]))
        flips = chance.choice([[], [5], [20, 35], [15, 130], [50, 65, 110, 290], [3, 12, 140]])
        if gives_up < math.inf and chance.random() < 0.5:  # one job ends, and another begins
            flips = [gives_up - BEGIN, gives_up - BEGIN + chance.choice([40, 110, 110, 170])]
        jitter = chance.uniform(0, 20)
        return cls(
            name,
            Pod(
                [policy() for _ in range(chance.randint(1, 3))], [BEGIN + jitter + f for f in flips]
            ),
            chance.choice(list(PERIODS)),
            (gives_up, returns, chance.random() < 0.5),
            BEGIN + chance.choice([0, 0, 0, 90]),
            chance.choice([BEGIN + 25, gives_up + 15, *[math.inf] * 6]),
        )

    def twin(self):
        """Return the same schedule with one policy less."""
        pod = Pod(self.pod.policies[:-1], self.pod.flips)
        return replace(self, name=f"{self.name}-twin", pod=pod)
