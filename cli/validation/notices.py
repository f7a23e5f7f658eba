"""Describe what a validation run did not check."""

from collections.abc import Iterator

from cli.validation.findings import Notice, Report
from cli.validation.skipped_guards import explain_skipped_guards
from rules.decode import KIND_SCHEMAS
from rules.texts import pluralize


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
    explained = {name for names in report.left_out_by_reason.values() for name in names}
    if excluded := [name for name in report.left_out if name not in explained]:
        yield Notice(f"left out: {', '.join(excluded)}; name a path to validate it")
    for reason, names in report.left_out_by_reason.items():
        yield Notice(f"left out {reason}: {', '.join(names)}")
