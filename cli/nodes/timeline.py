"""The file format of ``usher nodes --simulate``."""

from pydantic import Field, StrictFloat

from cli.manifests.sources import Source
from cli.terminal.exits import InputError
from cluster.files.models import FileModel, Timestamp, load_model
from controller.add_ons.node_health.planning.simulation import HORIZON, Timeline, TimelineEvent
from controller.add_ons.node_health.planning.zones import Health


class NodeEvent(FileModel):
    """A failure or recovery of the named nodes, or of a fraction of a zone."""

    after_seconds: StrictFloat = Field(default=0.0, ge=0)
    """The offset from the start."""
    state: Health
    nodes: tuple[str, ...] = ()
    """Node names. Defaults to all nodes."""
    zone: str | None = None
    """A zone as usher nodes prints it. Defaults to all zones."""
    fraction: StrictFloat = Field(default=1.0, ge=0, le=1)
    """The share of the selected nodes, taken in name order and rounded to whole nodes."""


class TimelineFile(FileModel):
    """Node failures and recoveries to simulate."""

    start: Timestamp | None = None
    """The start time. Defaults to now, and --now overrides it."""
    until_seconds: StrictFloat = Field(default=HORIZON, ge=0, le=366 * 24 * 3600)
    """The duration of the simulation."""
    events: tuple[NodeEvent, ...] = ()


def read_timeline(path: str) -> Timeline:
    """Read and validate a timeline. Raises InputError with every error in it."""
    source = Source(path)
    with source.raise_as_input_error():
        data = source.read()
        if not data.strip():
            raise InputError(f"{source.name}: is empty")
        file = load_model(TimelineFile, source.name, data)
    events = tuple(TimelineEvent(**dict(event)) for event in file.events)
    return Timeline(start=file.start, until_seconds=file.until_seconds, events=events)
