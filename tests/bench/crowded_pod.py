"""The CPU time for ten times the requests, Evictions or policies of one pod.

Usage: ``python -m tests.bench.crowded_pod``. The target is a ratio of at most 12.

For requests and Evictions, a whole controller lists a simulated cluster, starts to lead, and then
sees every request change. For policies, the gate's planner decides and records a pod's first call
and a retry.
"""

import argparse
import gc
import logging
import time
from functools import partial

import structlog

from tests.builders.holds import NEW, call, inputs, staggered_policies
from tests.controller.crowded_pod import CROWDS, CrowdedCluster, lead

TARGET = 12
_OBJECTS = 5000
_POLICIES = 500


def _leader(make, count):
    return partial(lead, CrowdedCluster([make(number) for number in range(count)]))


def _gate(count):
    seen = inputs(*staggered_policies(count))
    return lambda: call(call(NEW, seen), seen, 10)


def _cpu_seconds(work):
    gc.collect()
    began = time.process_time()
    work()
    return time.process_time() - began


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="the fastest one counts")
    rounds = parser.parse_args().rounds
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))
    cases = [(name, partial(_leader, make), _OBJECTS) for name, make in CROWDS.items()]
    for name, prepare, count in (*cases, ("policies", _gate, _POLICIES)):
        sizes = count // 10, count
        pairs = [[_cpu_seconds(prepare(size)) for size in sizes] for _ in range(rounds)]
        few, many = map(min, zip(*pairs, strict=True))
        print(
            f"{name}: {few:.2f} s for {sizes[0]:,}, {many:.2f} s for {count:,}; "
            f"ratio {many / few:.1f} (target: at most {TARGET})",
            flush=True,
        )


if __name__ == "__main__":
    main()
