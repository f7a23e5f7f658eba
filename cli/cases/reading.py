"""Read a file of test cases."""

from cli.cases.schema import CaseTable
from cli.manifests.sources import Source
from cluster.files.models import load_model


def read_cases(source: Source) -> CaseTable:
    """Read and validate a case file. Raises InputError with every error in it."""
    with source.raise_as_input_error():
        return load_model(CaseTable, source.name, source.read())
