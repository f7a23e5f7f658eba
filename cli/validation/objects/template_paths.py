"""The field path of a pod template, in which keys may contain dots."""

from cluster.files.positions import Step
from rules.field import Path


class PodTemplatePath(Path):
    """A field path that also stores its segments."""

    steps: tuple[Step, ...]


def steps_of(path: Path) -> tuple[Step, ...]:
    return path.steps if isinstance(path, PodTemplatePath) else tuple(filter(None, path.split(".")))
