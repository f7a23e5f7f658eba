"""Node failures under the real kube-controller-manager, with and without node health.

Two clusters get the same workloads and failures at the same time. One has Usher, set up as its
guide says.
"""

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.chart.sandbox import why_not
from tests.controlplane.availability import skip_or_fail
from tests.node_failures import scenes
from tests.node_failures.guide import LEAD_SECONDS
from tests.node_failures.site import OWN_ZONE, running_site

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

_SIMULTANEOUS = {
    "dead-node": scenes.dead_node,
    "reboot": scenes.reboot,
    "partition": scenes.partition,
    "users-taint": scenes.users_taint,
    "out-of-service": scenes.out_of_service,
}
_NOISE_SECONDS = 8
_POD_GC_SECONDS = 20
"""How often Kubernetes looks for the pods of nodes that are out of service."""


def _play(site):
    """Play all scenes, and return the outcome of each workload."""
    for zone in _SIMULTANEOUS:
        site.add_zone(zone)
    played = {name: scenes.Scene(site, name) for name in (*_SIMULTANEOUS, OWN_ZONE)}
    with ThreadPoolExecutor(len(_SIMULTANEOUS)) as pool:
        for running in [pool.submit(play, played[name]) for name, play in _SIMULTANEOUS.items()]:
            running.result()
    scenes.own_node(played[OWN_ZONE])
    return {name: each for scene in played.values() for name, each in scene.outcomes().items()}


def _faults(name, alone, with_usher):
    """Compare a workload's outcome with Usher to that under Kubernetes alone."""
    if alone.deleted is None:
        if with_usher != alone:
            yield "was disturbed, although Kubernetes keeps it"
        return
    if with_usher.replaced is None:
        yield "was not replaced"
        return
    is_out_of_service = name.startswith("out-of-service/")
    noise = _NOISE_SECONDS + (_POD_GC_SECONDS if is_out_of_service else 0)
    if with_usher.replaced > alone.replaced + noise:
        yield "was replaced later"
    # No pod tolerates that taint, so Kubernetes leaves no time for responders.
    gets_turn = "live-responder" in name and not is_out_of_service
    lead = LEAD_SECONDS if gets_turn and "pdb" not in name else 0
    if with_usher.deleted < alone.deleted - lead - _NOISE_SECONDS:
        yield "went too soon"
    finished = with_usher.responder_finished
    if gets_turn and (finished is None or finished > with_usher.deleted):
        yield "went before its responder had finished"
    elif lead and with_usher.deleted > finished + _NOISE_SECONDS:
        yield "stayed after its responder had finished"


def test_node_health_gives_responders_their_turn_and_is_no_worse_than_kubernetes(tmp_path):
    if reason := why_not():
        skip_or_fail(reason)
    with running_site(tmp_path / "alone") as plain, running_site(tmp_path / "usher") as site:
        site.install_usher()
        with ThreadPoolExecutor(2) as pool:
            alone, with_usher = pool.map(_play, (plain, site))
    for name, outcome in alone.items():
        print(f"{name}\n  alone:      {outcome}\n  with Usher: {with_usher[name]}")

    kept = {name for name, outcome in alone.items() if outcome.replaced is None}
    assert kept == {name for name in alone if name.startswith(("reboot/", "partition/"))}
    faults = [
        f"{name} {fault}"
        for name in alone
        for fault in _faults(name, alone[name], with_usher[name])
    ]
    assert not faults, "\n".join(faults)
