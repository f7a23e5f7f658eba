"""Read the controller's leader and pause state from its Lease, and describe them."""

from datetime import datetime, timedelta
from typing import Final, NamedTuple

from cli.connection.controller_settings import ControllerSettings, read_controller_settings
from cli.terminal.times import format_ago
from cluster.client import Document
from cluster.connection.server_time import SETTLING
from cluster.leases.controller_lease import STEADY_SINCE, Pause, read_pause_state
from cluster.leases.times import parse_lease_time
from drain.objects.key import Key
from rules.text.texts import printable
from rules.text.times import add_duration

_STOOD_DOWN: Final = "standing down: Kubernetes' own controller handles Evictions"


class Leadership(NamedTuple):
    lease: Key
    leader: str = ""
    """The holder's identity; empty if there is no leader."""
    since: datetime | None = None
    heard: datetime | None = None
    """The Lease's renewTime."""
    pause: Pause | None = None
    stood_down: str = ""
    """Why Usher leaves Evictions to the upstream controller; empty if it does not."""
    settings: ControllerSettings = ControllerSettings()


def read_leader_status(key: Key, lease: Document, now: datetime) -> Leadership:
    """Return the leader and pause state in ``lease`` at API server time ``now``."""
    spec = lease.get("spec") or {}
    renewed = parse_lease_time(spec.get("renewTime"))
    duration = timedelta(seconds=spec.get("leaseDurationSeconds") or 0)
    is_held = bool(spec.get("holderIdentity")) and renewed is not None and now - renewed <= duration
    annotations = lease["metadata"].get("annotations") or {}
    settings = read_controller_settings(annotations)
    if clock_jump := parse_lease_time(annotations.get(STEADY_SINCE)):
        settings = settings._replace(deadlines_resume=add_duration(clock_jump, SETTLING))
    return Leadership(
        lease=key,
        leader=spec["holderIdentity"] if is_held else "",
        since=parse_lease_time(spec.get("acquireTime")) if is_held else None,
        heard=renewed,
        pause=read_pause_state(lease),
        stood_down=_STOOD_DOWN if settings.is_standing_down else "",
        settings=settings,
    )


def describe_leader(leadership: Leadership, now: datetime) -> str:
    """Describe which controller replica is the leader, or say that there is none."""
    if leadership.leader:
        host = printable(leadership.leader.partition("_")[0])  # the identity is <host>_<UUID>
        elected = f", elected {format_ago(leadership.since, now)}" if leadership.since else ""
        text = f"leader is {host}{elected}"
    else:
        renewed = (
            f" (Lease renewed {format_ago(leadership.heard, now)})" if leadership.heard else ""
        )
        text = f"no leader{renewed}; check that the controller is running, and read its log"
    return f"{text}; {leadership.stood_down}" if leadership.stood_down else text


def describe_pause(leadership: Leadership, now: datetime) -> str:
    """Say when and why the controller was paused, or return "" if it is not paused."""
    if leadership.pause is None:
        return ""
    since = f" {format_ago(leadership.pause.since, now)}" if leadership.pause.since else ""
    reason = f": {printable(leadership.pause.reason)}" if leadership.pause.reason else ""
    text = f"paused{since}{reason}. Evictions wait until 'usher resume'."
    if leadership.stood_down:
        text += " Kubernetes' own controller still starts responders."
    return text
