"""The cases of ``tests/cases`` as the requests and facts that the rules take."""

from rules.evaluate import Validation
from rules.field import Path
from rules.model.decode import KIND_SCHEMAS, decode_object
from rules.model.facts import Facts
from rules.model.request import Operation, Request
from rules.text.times import parse_time
from tests.cases import NOW, Case, load_cases

CASES = load_cases()


def as_request(case: Case) -> Request:
    """The case as the rules see it."""
    group, _, version = case.object["apiVersion"].rpartition("/")
    shape = KIND_SCHEMAS[group, version, case.object["kind"]]
    return Request(
        operation=Operation(case.operation),
        subresource=case.subresource,
        object=None if case.operation == "DELETE" else decode_object(shape, case.object),
        old_object=decode_object(shape, case.old_object) if case.old_object else None,
        root=Path(shape.root),
        namespace="default",
        user=case.user,
        now=parse_time(NOW),
    )


def facts_for(case: Case, inquiry: Validation) -> Facts:
    """What a cluster would answer."""
    return Facts({question: case.fact(question) for question in inquiry.needed_lookups()})
