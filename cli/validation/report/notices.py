"""Describe what a validation run did not check."""

from collections.abc import Iterator
from typing import Final

from cli.validation.report.findings import Notice, Report
from cli.validation.report.skipped_guards import explain_skipped_guards
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.decode import KIND_SCHEMAS
from rules.text.texts import list_first, pluralize

_LISTED_NAMES: Final = 5


def notices(report: Report, given: list[str], *, expects_objects: bool) -> Iterator[Notice]:
    """Yield a notice about the objects, guards, statuses, modes and paths that were not checked.

    ``given`` lists the identity flags that were set. ``expects_objects`` is true for a directory or
    pipe, where finding nothing to validate is probably a mistake.
    """
    documents = list(report.documents)
    if documents and all(document.skipped for document in documents):
        kinds = ", ".join(sorted({kind for _, _, kind in KIND_SCHEMAS}))
        yield Notice(
            f"nothing was validated: no object is of a kind with rules ({kinds})", expects_objects
        )
    if not documents and report.left_out_by_reason:
        yield Notice("nothing was validated: every file was left out", expects_objects)
    if any(document.object.kind == "AdmissionReview" for document in documents):
        yield Notice("an AdmissionReview is no manifest; 'usher replay FILE' gives its verdict")
    if report.skipped_guards:
        yield Notice(explain_skipped_guards(report.skipped_guards, given))
    if ignored := sum(document.ignores_status for document in documents):
        yield Notice(
            f"an API server would ignore the status of {pluralize(ignored, 'object')} in this "
            "write, so its violations are only warnings; --stored makes them errors"
        )
    if native := [str(document.object) for document in documents if document.needs_native_mode]:
        yield Notice(
            "spec.evictionResponders needs native mode, and other clusters drop or reject it; pass "
            f"--mode native, or add the annotation {RESPONDERS_ANNOTATION} to: "
            f"{list_first(native, _LISTED_NAMES)}"
        )
    if report.left_out:
        is_cut = len(report.left_out) > _LISTED_NAMES
        names = list_first(report.left_out, _LISTED_NAMES)
        yield Notice(f"left out: {names}{' (see -o json)' if is_cut else ''}")
