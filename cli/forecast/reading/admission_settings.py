"""Read the admission settings that the chart publishes on its webhook configuration."""

from collections.abc import Iterable
from dataclasses import replace

from pydantic import ConfigDict, ValidationError

from cli.command_line.policy_options import PolicyOptions
from cluster.files.content import FileError
from cluster.files.documents import read_document
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, WebhookConfiguration
from rules.admission.prediction import PodAdmission
from rules.rule_parts.installation import Installation


class _PodSettings(PolicyOptions):
    """The keys that decide whether a pod is admitted."""

    model_config = ConfigDict(extra="ignore", alias_generator=lambda name: name.replace("_", "-"))

    pod_policies: bool


def published_admission(configurations: Iterable[WebhookConfiguration]) -> PodAdmission | None:
    """Return None unless exactly one configuration has the settings, and they are valid."""
    annotations = (each.metadata.annotations for each in configurations)
    files = [each[ADMISSION_SETTINGS] for each in annotations if ADMISSION_SETTINGS in each]
    if len(files) != 1:
        return None
    try:
        document = read_document(ADMISSION_SETTINGS, files[0].encode(), as_text=True)
        settings = _PodSettings.model_validate(document.value)
    except FileError, ValidationError:
        return None
    policy = replace(settings.policy(), installation=Installation(settings.pod_policies))
    return PodAdmission(policy, adds_responders=settings.pod_policies)
