"""Each step of an eviction is recorded as an Event once, at its level."""

from datetime import timedelta
from typing import Final

import pytest

from cluster.event import Event, EventLevel
from controller.eviction.plan import ReconcileKind
from controller.eviction.planning.admission import to_admission_request
from controller.eviction.planning.events import status_change_events
from controller.eviction.planning.extensions import PlanningOptions
from rules.model.api import EVICTOR, Eviction
from rules.model.policies import SURGE_RESPONDER
from rules.text.times import format_time
from tests.builders.served_objects import target_of
from tests.fakes.api_store import Store
from tests.fakes.extended_controller import Extended
from tests.fakes.minimal_controller import Item

FIRST: Final = "db.acme.io/failover"
NAME: Final = "pod-1-web"


class Scene:
    """One pod and its eviction; returns the Events of each write to the Eviction's status."""

    def __init__(self, *responders: str, extras: PlanningOptions | None = None) -> None:
        self.store = Store()
        self.controller = Extended(self.store, extras or PlanningOptions())
        self.store.create_pod("web", [(name, 1000) for name in responders])
        target = target_of(self.store.pods["web"])
        self.request = self.store.create_request(target, "ops.acme.io/drain", "Eviction")
        self.controller.sync(Item(ReconcileKind.REQUEST, self.request), crash_after=1)

    def write(self, after: timedelta = timedelta()) -> list[Event]:
        """Write to the status what is planned; returns the Events."""
        self.store.now += after
        snapshot = self.controller.snapshot()
        (write,) = self.controller.plan(Item(ReconcileKind.EVICTION, NAME)).writes
        judged = to_admission_request(write, snapshot, self.store.now)
        assert self.store.apply(write).allowed
        old, new = judged.old_object, judged.object
        assert isinstance(old, Eviction)
        assert isinstance(new, Eviction)
        return list(status_change_events(old.status, new.status))

    def complete(self, responder: str) -> None:
        self.store.report(NAME, responder, {"completionTime": format_time(self.store.now)})


def shown(found: list[Event]) -> list[tuple[str, str, bool]]:
    return [(event.level.name, event.reason, event.is_warning) for event in found]


def test_responder_activation_and_completion_are_recorded() -> None:
    scene = Scene(FIRST)
    (active,) = scene.write()
    assert active == Event("ResponderActive", f"Responder {FIRST} is active.")
    scene.complete(FIRST)
    completed, active = scene.write()
    assert completed == Event("ResponderCompleted", f"Responder {FIRST} has completed.")
    assert (active.level, active.message) == (EventLevel.ALL, f"Responder {EVICTOR} is active.")


@pytest.mark.parametrize(
    ("message", "quoted"),
    [("Gave up: no journal", "Gave up: no journal"), ("x" * 4000, "x" * 599 + "…")],
    ids=["short", "long"],
)
def test_completion_quotes_the_responders_last_message(message: str, quoted: str) -> None:
    scene = Scene(FIRST)
    scene.write()
    scene.store.report(
        NAME, FIRST, {"completionTime": format_time(scene.store.now), "message": message}
    )
    completed, _ = scene.write()
    assert completed.message == f"Responder {FIRST} has completed. Its last message: {quoted}"


def test_heartbeat_timeout_of_any_responder_is_a_warning() -> None:
    scene = Scene(FIRST)
    scene.write()
    interrupted, _ = scene.write(timedelta(minutes=20))
    assert interrupted.is_warning
    assert (
        interrupted.message == f"Responder {FIRST} timed out after 20 minutes without a heartbeat."
    )
    assert shown(scene.write(timedelta(minutes=20))) == [("NOTABLE", "ResponderInterrupted", True)]
    (failed,) = scene.write()
    assert shown([failed]) == [("NOTABLE", "EvictionFailed", True)]
    assert failed.message.startswith("NoFurtherResponder: ")


@pytest.mark.parametrize(
    ("responders", "level"), [((), "ALL"), ((SURGE_RESPONDER,), "ALL"), ((FIRST,), "NOTABLE")]
)
def test_success_events_have_a_higher_level_only_if_the_pod_has_a_custom_responder(
    responders: tuple[str, ...], level: str
) -> None:
    scene = Scene(*responders)
    scene.write()
    scene.complete(responders[0] if responders else EVICTOR)
    scene.store.remove_pod("web")
    assert shown(scene.write()) == [
        (level, "ResponderCompleted", False),
        (level, "EvictionSucceeded", False),
    ]


def test_pod_deleted_before_the_responder_reports_causes_no_warning() -> None:
    scene = Scene(FIRST)
    scene.write()
    scene.store.remove_pod("web")
    scene.controller.settle()  # the report is awaited
    interrupted, succeeded = scene.write(timedelta(seconds=5))
    assert (interrupted.is_warning, succeeded.is_warning) == (False, False)
    assert "before" in interrupted.message


def test_cancellation_is_a_normal_event() -> None:
    scene = Scene(FIRST)
    scene.write()
    scene.store.flip_request(scene.request, "Withdrawn")
    assert shown(scene.write()) == [("NOTABLE", "EvictionCanceled", False)]


def test_failure_is_a_warning_for_pods_without_responders() -> None:
    scene = Scene(extras=PlanningOptions(deadline=timedelta(minutes=1)))
    scene.write()
    assert shown(scene.write(timedelta(minutes=1))) == [
        ("ALL", "ResponderInterrupted", False),
        ("NOTABLE", "EvictionFailed", True),
    ]


def test_additional_requester_causes_no_event() -> None:
    scene = Scene(FIRST)
    scene.write()
    target = target_of(scene.store.pods["web"])
    scene.store.create_request(target, "vpa.example.com/resize", "Eviction")
    assert scene.write() == []  # one requester more
