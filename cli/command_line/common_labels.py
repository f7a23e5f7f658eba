"""The ``--common-labels`` option of the commands that the chart runs."""

from typing import Annotated

from pydantic import AfterValidator

from cli.command_line.model import Option, Options
from cli.command_line.values import Labels
from rules.text import formats


def _check_labels(labels: dict[str, str]) -> dict[str, str]:
    """Fail at the start, because the API server would reject every write."""
    for key, value in labels.items():
        if not formats.is_qualified_name(key):
            raise ValueError(f"the key '{key}' is invalid: {formats.QUALIFIED_NAME_HELP}")
        if not formats.is_label_value(value):
            raise ValueError(f"the value '{value}' is invalid: {formats.LABEL_VALUE_HELP}")
    return labels


class CommonLabelsOptions(Options):
    common_labels: Annotated[
        dict[str, str],
        AfterValidator(_check_labels),
        Option(
            "Labels for every object that this command creates, such as team=platform,tier=1.",
            type=Labels(),
            show_default=False,
        ),
    ] = {}
