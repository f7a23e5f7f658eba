"""Describe what a validation run did not check."""

from collections.abc import Iterator
from typing import Final

from cli.validation.findings import Notice, Report
from cli.validation.skipped_guards import explain_skipped_guards
from rules._text.texts import pluralize
from rules.decode import KIND_SCHEMAS

_LISTED_PATHS: Final = 5


def notices(report: Report, given: list[str], *, expects_objects: bool) -> Iterator[Notice]:
    """Yield a notice about the objects, guards, statuses and paths that validation skipped.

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
    if report.skipped_guards:
        yield Notice(explain_skipped_guards(report.skipped_guards, given))
    if ignored := sum(document.ignores_status for document in documents):
        yield Notice(
            f"the status of {pluralize(ignored, 'object')} was ignored, as an API server would "
            "ignore it in this write; use --stored to validate it"
        )
    if report.left_out:
        names = ", ".join(report.left_out[:_LISTED_PATHS])
        more = len(report.left_out) - _LISTED_PATHS
        yield Notice(
            f"left out: {names}" + (f", and {more} more (see -o json)" if more > 0 else "")
        )
