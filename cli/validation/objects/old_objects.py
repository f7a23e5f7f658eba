"""Read the existing objects that ``usher validate --old`` names."""

from collections.abc import Iterable

from cli.manifests.objects import read_manifest_file
from cli.manifests.sources import Source
from cli.manifests.stored import StoredObject, StoredObjects
from cli.validation.objects.admission import report_malformed
from cli.validation.report.findings import FileReport, Report
from cli.validation.report.reporting import report_unreadable
from cluster.files.documents import UnreadableDocument


def read_old_objects(sources: Iterable[Source], report: Report, *, is_file: bool) -> StoredObjects:
    """Read the existing objects that ``--old`` names, and add their errors to ``report``.

    ``is_file`` means that --old named one file, whose single object may then have any name.
    """
    objects: list[StoredObject] = []
    for source in sources:
        documents = []
        for part in read_manifest_file(source):
            if isinstance(part, UnreadableDocument):
                documents.append(report_unreadable(part))
            elif part.kind_schema is not None or part.value is None:  # None: it exceeded a limit.
                found = report_malformed(part)
                objects.append(StoredObject(part, sound=not found.findings))
                documents.append(found)
        broken = tuple(document for document in documents if document.findings)
        if broken:
            report.files.append(FileReport(source.name, broken))
    return StoredObjects(objects, is_file=is_file)
