"""A field of an object that the drain forecast does not evaluate."""

from typing import NamedTuple


class Gap(NamedTuple):
    """A field that is set, and not evaluated."""

    field: str
    """Its path, followed by its value if other values are evaluated."""
    is_unknown: bool = False

    @property
    def text(self) -> str:
        """Worded to follow the name of the object."""
        verb = "know" if self.is_unknown else "evaluate"
        return f"sets {self.field}, which the check does not {verb}"
