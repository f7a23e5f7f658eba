"""When a drain learns why a replacement is not ready, and what it prints, in virtual time."""

import json
from datetime import timedelta
from functools import partial

import pytest
from rich.console import Console

from cli.manifests.sources import Source
from cli.status import lines, table
from cli.status.from_dump import overview_of_dump
from cluster.resources import EVENTS
from controller.add_ons.surge.reconciler import SurgeSettings
from tests.fakes.hold_cluster import instant
from tests.fakes.lists import Listed
from tests.fakes.stateful_set_cluster import HOLDS
from tests.gate.model import availability_model, usher
from tests.gate.model.availability_api import SurgeLink
from tests.gate.model.availability_schedules import NEVER, DrainSpec, Scene, WorkloadSpec
from tests.gate.model.pod_judge import limit_in

NO_VOLUME = 'MountVolume.SetUp failed for volume "tls"'
RETRY_SECONDS = 5


class LinkWithWarning(SurgeLink):
    async def answer_list(self, query):
        listed = await super().answer_list(query)
        return Listed([{"message": NO_VOLUME}]) if query.resource == EVENTS else listed


class ObservedPlay(availability_model.UsherPlay):
    """Keeps the first denial that names ``cause``, and what the commands see at that moment."""

    def __init__(self, scene, cause):
        super().__init__(scene, 1)
        self._cause = cause
        self.denial = self.seconds = self.overview = None

    async def _ask_gate(self, pod):
        denial = await super()._ask_gate(pod)
        if self._cause in denial and not self.denial:
            self.denial, self.seconds, store = denial, self.cluster.seconds, self._api.store
            kinds = store.pods, store.requests, store.evictions, store.stored[HOLDS]
            items = [each for kind in kinds for each in kind.values()]
            dump = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
            source = Source("dump", content=dump.encode())
            self.overview = overview_of_dump(source, (), "", instant(self.seconds))
        return denial


def drain(cause, replicas, at_most=120, **options):
    options |= {"startup": NEVER, "reports_steps": True}
    web = WorkloadSpec("web", "Deployment", ("node-0",) * replicas, at_most, **options)
    play = usher.play(1, ObservedPlay(Scene((web,), (DrainSpec("node-0"),)), cause))
    assert play.denial, play.cluster.timeline
    return play


@pytest.mark.parametrize("replicas", [1, 2])
def test_error_in_the_status_appears_at_once(replicas):
    """The model's requests and watches are slow enough that a new message can miss one retry."""
    play = drain("ErrImagePull: not found", replicas, pull_error="not found")
    replacement = play.cluster.pods[replicas]
    assert play.seconds - replacement.scheduled <= 2 * RETRY_SECONDS


@pytest.mark.parametrize(
    ("replicas", "at_most", "surge_timeout", "notice"),
    [(1, 120, 600, 45), (2, 120, 600, 45), (2, 60, 600, 30), (1, 600, 60, 30), (1, 600, 30, 10)],
)
def test_cause_that_only_events_have_appears_in_time_to_stop_the_drain(
    monkeypatch, replicas, at_most, surge_timeout, notice
):
    settings = partial(SurgeSettings, patience=timedelta(seconds=surge_timeout))
    monkeypatch.setattr(usher, "SurgeSettings", settings)
    monkeypatch.setattr(availability_model, "SurgeLink", LinkWithWarning)
    play = drain(NO_VOLUME, replicas, at_most)
    outage = play.cluster.workloads["web"].outages[0]
    assert min(limit_in(play.denial), outage.start) - play.seconds >= notice


def on_terminal(overview, height):
    console = Console(width=80, color_system=None)
    with console.capture() as output:
        console.print(table.render(overview, height=height))
    return " ".join(output.get().split())


@pytest.mark.parametrize("replicas", [1, 8])
@pytest.mark.parametrize("image", ["x" * 250, "像" * 10_000], ids=["long", "huge and wide"])
def test_long_cause_leaves_the_limit_in_every_output(replicas, image):
    """``usher drain`` and ``usher evict`` print the lines and the table of ``usher status``."""
    play = drain("ErrImagePull", replicas, 30, pull_error=f"{image}: not found")
    outputs = (
        play.denial,
        "\n".join(lines.overview_lines(play.overview)),
        on_terminal(play.overview, height=None),
        on_terminal(play.overview, height=2 * replicas + 3),
    )
    for output in outputs:
        assert "not found" in output
        assert limit_in(output), output
