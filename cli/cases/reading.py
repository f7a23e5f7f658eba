"""From a file to the cases in it."""

from typing import Any, Final

from cli.exits import InputError
from cli.manifests.sources import Source
from cli.patching import PatchType
from cli.suggestions import nearest
from cluster.files.documents import Document, read_documents
from cluster.files.places import locate
from rules.api import ApiType, Time
from rules.catalog import RULES
from rules.decode import DecodeError, decode_model, unknown_fields
from rules.field import Path
from rules.request import Operation
from rules.texts import printable


class Case(ApiType):
    """One write, and what is expected of it."""

    name: str = ""
    object: Any = None
    """What is written: an object, or the name of a file with objects."""
    old: Any = None
    """What is stored, likewise; None: nothing."""
    operation: Operation | None = None
    """None: an update of what ``old`` holds, else a creation."""
    subresource: str = ""
    patch: PatchType | None = None
    """How ``object`` changes ``old``; None: it is the new object itself."""
    field_manager: str = "kubectl"
    user: str = ""
    groups: tuple[str, ...] = ()
    now: Time | None = None
    denied: tuple[str, ...] = ()
    """The rules that refuse it; none where it is admitted."""
    warned: tuple[str, ...] | None = None
    """The rules that warn of it; None: that does not matter."""


class CaseFile(ApiType):
    """A table of cases, and what holds for all of them."""

    now: Time | None = None
    namespace: str = "default"
    rbac: tuple[str, ...] = ()
    """Files and directories with all that anybody may do."""
    cases: tuple[Case, ...] = ()


_FIELDS: Final = (*CaseFile.__struct_fields__, *Case.__struct_fields__)


def read_cases(source: Source) -> CaseFile:
    """The cases in a file. Raises InputError for one that is no table of cases."""
    try:
        data = source.read()
    except OSError as error:
        raise InputError(f"{source.name}: {error.strerror}") from None
    # A merge patch may hold nulls.
    documents = list(read_documents(source.name, data, nulls=True))
    if len(documents) != 1:
        raise InputError(f"{source.name}: must hold one table: {{cases: [{{name: …, …}}]}}")
    (document,) = documents
    if not isinstance(document, Document):
        raise _wrong(source, document.line, document.message)
    for problem in document.problems:
        raise _wrong(source, problem.line, problem.message)
    try:
        table = decode_model(CaseFile, document.value)
    except DecodeError as error:
        raise _wrong(source, locate(document.place, error.path).line, str(error)) from None
    for path, message in _mistakes(table, document.value):
        raise _wrong(source, locate(document.place, path).line, f"{path}: {message}")
    return table


def _wrong(source: Source, line: int, message: str) -> InputError:
    return InputError(printable(f"{source.name}:{line}: {message}"))


def _mistakes(table: CaseFile, value: Any) -> Any:
    """What would make a case say something else than it seems to."""
    for path in unknown_fields(CaseFile, value):
        yield path, f"no such field{nearest(path.rpartition('.')[2], _FIELDS)}"
    if not table.cases:
        yield Path("cases"), "must hold a case"
    for position, case in enumerate(table.cases):
        path = Path("cases").at(position)
        if not case.name:
            yield path, "must have a name"
        if case.object is None:
            yield path, "must have an object, or the name of a file with objects"
        for rule in (*case.denied, *(case.warned or ())):
            if rule not in RULES:
                yield path, f"no rule '{rule}'{nearest(rule, RULES)}"
