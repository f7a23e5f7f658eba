"""Choose the file position at which to show a finding."""

import os
from pathlib import Path
from typing import NamedTuple

from cli.manifests.boundary import git_root
from cli.validation.report.findings import DocumentReport, FileReport, Finding


class FilePosition(NamedTuple):
    """A position in a file; line and column are counted from 1."""

    file: str
    line: int
    column: int

    def from_repository_root(self) -> FilePosition:
        """Name the file from the root of its Git repository, where code hosts look for it."""
        root = git_root(Path.cwd())
        if root is None or not os.path.isfile(self.file):  # noqa: PTH113 - it does not raise
            return self
        path = Path(os.path.abspath(self.file))  # noqa: PTH100 - links must not be resolved
        if not path.is_relative_to(root):
            return self
        return self._replace(file=path.relative_to(root).as_posix())


def format_position(file: FileReport, finding: Finding) -> str:
    """Return ``FILE:LINE:COLUMN``, or only the resource name for an object in a cluster."""
    return f"{file.name}:{finding.line}:{finding.column}" if finding.line else file.name


def finding_position(file: FileReport, document: DocumentReport, finding: Finding) -> FilePosition:
    """Return a finding's file position, pointing to its Helm template if that exists on disk.

    Helm keeps no line numbers, so such a finding is shown on the first line.
    """
    # Repositories keep their charts at the top or in charts/.
    for template in (document.template, f"charts/{document.template}"):
        if document.template and os.path.isfile(template):  # noqa: PTH113 - it does not raise
            return FilePosition(template, 1, 1)
    return FilePosition(file.name, finding.line, finding.column)
