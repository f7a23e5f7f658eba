"""How much one tenant's load delays another tenant, on a real API server (1.37.2, native).

Each scenario evicts a few pods in a separate namespace. It prints the longest time from a request
to the creation of its Eviction, and to the removal of its pod. The first scenario is the baseline,
with no other load. This is part of ``make bench NAME=controller``.
"""

import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from tests.bench.contenders import USHER, peak_megabytes, started
from tests.controller.program import NODE, Users, is_evicted
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.fakes.programs.eviction_webhook import eviction_admission
from tools.controlplane import ControlPlane, Mode

SLOW: Final = 250
SLOW_SECONDS: Final = 3.0
"""The latency of an admission webhook for each of the ``SLOW`` evictions."""
WITHDRAWN: Final = 4000
REQUESTS_FOR_ONE_POD: Final = 10_000
_SAMPLES: Final = 5
_CLIENTS: Final = 6
_POLL_SECONDS: Final = 0.02


class Delays(NamedTuple):
    """The longest delays of all samples, in seconds."""

    eviction: float
    end: float

    def __str__(self) -> str:
        return f"Eviction after {self.eviction:.2f} s, pod gone after {self.end:.2f} s"


def main() -> None:
    """Measure every scene, and print it."""
    with (
        ControlPlane(Mode.NATIVE) as plane,
        tempfile.TemporaryDirectory() as folder,
    ):
        cluster = Cluster(plane)
        plane.start_controller_manager()
        plane.start_kubelet(NODE)
        with started(USHER, plane.kubeconfig(), Path(folder)) as process:
            _delays(Users(cluster))  # warm-up: wait until the controller has started
            for scene in (_baseline, _slow_evictions, _withdrawals, _many_requests):
                with scene(Users(cluster), Path(folder)) as what:
                    print(f"{what}: {_delays(Users(cluster))}", flush=True)
            assert process.pid is not None
            print(f"the controller took {peak_megabytes(process.pid):.0f} MB at most")
        cluster.close()


def _delays(users: Users) -> Delays:
    pods = [users.create_pod(f"web-{number}") for number in range(_SAMPLES)]
    eventually(lambda: all(map(_is_running, users.list("pods"))), "the pods run")
    delays = [_delay(users, pod) for pod in pods]
    return Delays(max(each.eviction for each in delays), max(each.end for each in delays))


def _is_running(pod: Object) -> bool:
    return bool(pod["status"]["phase"] == "Running")


def _delay(users: Users, pod: Object) -> Delays:
    name = pod["metadata"]["name"]
    began = time.monotonic()
    users.request(pod, f"drain-{name}")

    def seconds(condition: Callable[[], bool]) -> float:
        while not condition():
            time.sleep(_POLL_SECONDS)
        return time.monotonic() - began

    def is_request_finished() -> bool:
        found = users.get("evictionrequests", f"drain-{name}")
        return found is not None and is_evicted(found)

    created = seconds(lambda: users.get("evictions", f"pod-1-{name}") is not None)
    return Delays(created, seconds(is_request_finished))


@contextmanager
def _baseline(users: Users, folder: Path) -> Iterator[str]:
    del users, folder
    yield "nothing else happens"


@contextmanager
def _slow_evictions(users: Users, folder: Path) -> Iterator[str]:
    with eviction_admission(users, folder, seconds=SLOW_SECONDS) as admission:

        def make(number: int) -> None:
            users.request(users.create_pod(f"web-{number}"), f"drain-{number}")

        _run_concurrently(make, SLOW)
        eventually(lambda: admission.waiting > 0, "the calls are under way")
        yield f"{SLOW} evictions wait for a webhook that takes {SLOW_SECONDS:.0f} s"


@contextmanager
def _withdrawals(users: Users, folder: Path) -> Iterator[str]:
    """A tenant makes withdrawn requests for one pod, and deletes them all at once."""
    del folder
    pod = users.create_pod("web-0")
    _run_concurrently(lambda number: users.request(pod, f"r-{number}", "Withdrawn"), WITHDRAWN)
    with ThreadPoolExecutor(1) as other:
        deletion = other.submit(partial(users.call, "DELETE", users.path("evictionrequests")))
        yield f"{WITHDRAWN} withdrawn requests for one pod are deleted at once"
        deletion.result()


@contextmanager
def _many_requests(users: Users, folder: Path) -> Iterator[str]:
    """A tenant creates many requests for one pod, whose responder never finishes."""
    del folder
    pod = users.create_pod("web-0", "acme.io/x")
    _run_concurrently(lambda number: users.request(pod, f"r-{number}"), REQUESTS_FOR_ONE_POD)
    yield f"{REQUESTS_FOR_ONE_POD} requests want one pod"


def _run_concurrently(make: Callable[[int], object], count: int) -> None:
    with ThreadPoolExecutor(_CLIENTS) as clients:
        list(clients.map(make, range(count)))


if __name__ == "__main__":
    main()
