"""How results are shown."""

from typing import Final

import xmlschema

from cli.conformance.output import as_junit
from cli.conformance.requirements import ProtocolRequirement, ProtocolViolation
from cli.conformance.running import ScenarioResult
from tests.cli.output_schemas import SCHEMAS

_RESULTS: Final = (
    ScenarioResult(
        "turn",
        "It waits",
        (ProtocolViolation(ProtocolRequirement.LIFE, 'no heartbeat in "pod-1-db-0"'),),
    ),
    ScenarioResult("canceled", "It stops", skipped="silent & gone"),
    ScenarioResult("several", "Two at once", seconds=1.25),
)


def test_junit_is_valid() -> None:
    text = as_junit("db.acme.io/failover", _RESULTS)
    xmlschema.XMLSchema(str(SCHEMAS / "junit-10.xsd")).validate(text)
    assert text.count("<failure ") == text.count("<skipped ") == 1
