"""Read the admission settings that the chart publishes on its webhook configuration."""

from collections.abc import Iterable
from typing import Final

import click
from pydantic import ValidationError

from cli.command_line.configuration import parse_configuration
from cli.command_line.installation_options import InstallationOptions
from cluster.files.content import FileError
from cluster.files.documents import read_document
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, WebhookConfiguration

_ALWAYS_PUBLISHED: Final = "pod_policies"
"""Without it, the annotation is not the chart's file, or not all of it."""


def published_settings(
    configurations: Iterable[WebhookConfiguration],
) -> InstallationOptions | None:
    """Return None unless exactly one configuration has the settings, and they are valid."""
    annotations = (each.metadata.annotations for each in configurations)
    files = [each[ADMISSION_SETTINGS] for each in annotations if ADMISSION_SETTINGS in each]
    if len(files) != 1:
        return None
    command = InstallationOptions.click_options()(click.Command(ADMISSION_SETTINGS))
    try:
        document = read_document(ADMISSION_SETTINGS, files[0].encode(), as_text=True)
        if document.problems or not isinstance(document.value, dict):
            return None
        values = parse_configuration(command, document.value)
        return InstallationOptions(**values) if _ALWAYS_PUBLISHED in values else None
    except FileError, click.BadParameter, ValidationError:
        return None
