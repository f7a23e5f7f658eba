"""How results are shown."""

from typing import Final

import xmlschema

from cli.conformance.output import as_junit
from cli.conformance.requirements import ProtocolViolation, Sentence
from cli.conformance.running import Result
from tests.cli.test_output import SCHEMAS

_RESULTS: Final = (
    Result("turn", "It waits", (ProtocolViolation(Sentence.LIFE, 'no heartbeat in "pod-1-db-0"'),)),
    Result("canceled", "It stops", skipped="silent & gone"),
    Result("several", "Two at once", seconds=1.25),
)


def test_junit_is_valid() -> None:
    text = "\n".join(as_junit("db.acme.io/failover", _RESULTS))
    xmlschema.XMLSchema(str(SCHEMAS / "junit-10.xsd")).validate(text)
    assert text.count("<failure ") == text.count("<skipped ") == 1
