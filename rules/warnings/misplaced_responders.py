"""Warns of a list of responders in a workload's own metadata, where it protects no pod."""

from collections.abc import Iterator, Mapping

from rules.field import ErrorType, Path
from rules.model.api import RESPONDERS_ANNOTATION, Pod
from rules.pod.responder_lists import annotation_path
from rules.text.hazards import RESTARTS
from rules.warnings.policies import FieldWarning


def misplaced_responder_warnings(
    workload_annotations: Mapping[str, str], template: Pod, root: Path
) -> Iterator[FieldWarning]:
    """A copy beside the template's own list is harmless: some tools annotate both."""
    if RESPONDERS_ANNOTATION not in workload_annotations:
        return
    if RESPONDERS_ANNOTATION in template.metadata.annotations or template.spec.eviction_responders:
        return
    consequence = "has no effect here: only pods have responders"
    remedy = f"move it to {annotation_path(root)} {RESTARTS}"
    yield FieldWarning(
        ErrorType.INVALID,
        annotation_path(Path()),
        f"{consequence}; {remedy}",
        reason="RespondersMisplaced",
        consequence=consequence,
        remedy=remedy,
    )
