"""Every finding is listed, explained and documented. Each failure names the missing step."""

import pkgutil
import re
from importlib import import_module

import pytest

from cli.forecast import findings
from cli.forecast.catalog import FINDINGS
from cli.forecast.preflight.catalog import REASONS
from rules.text.hazards import link_restarts
from tests.examples.shell import page
from tools import ROOT
from tools.generate.findings import reference_page

REASON_NAMES = {each.name for each in REASONS}
ONLY_IN_DRAINS = {"ended-pod", "grouped-pod", "mirror-pod"}
"""Their results have no remedy, so ``usher check`` never reports them."""


@pytest.mark.parametrize("module", [each.name for each in pkgutil.iter_modules(findings.__path__)])
def test_catalog_lists_every_finding_under_a_name_of_its_own(module):
    declared = import_module(f"{findings.__name__}.{module}").FINDINGS
    assert declared, f"decorate a function of {module}.py with @FINDINGS.problem or @FINDINGS.note"
    for finding in declared:
        assert finding.name in FINDINGS, f"add {module}.FINDINGS to cli/forecast/catalog.py"
        assert FINDINGS[finding.name] is finding, f"two findings are named {finding.name}"


def test_every_preflight_check_is_a_finding():
    assert FINDINGS.keys() >= REASON_NAMES


def test_reference_page_is_up_to_date():
    is_current = page("findings.md") == reference_page()
    assert is_current, "run 'make docs'"


def test_usher_explain_and_the_manual_give_each_findings_meaning_and_remedy(usher):
    entries = dict(
        re.findall(r"^### (\S+)\n(.*?)(?=^#|\Z)", reference_page(), re.MULTILINE | re.DOTALL)
    )
    for name in sorted(FINDINGS.keys() - ONLY_IN_DRAINS):
        explained = usher("explain", name).stdout
        remedy = re.search(r"^  Remedy: (.+?)(?:docs/|$)", explained, re.MULTILINE)
        assert remedy, f"add a remedy to the docstring of {name}"
        meaning = explained.splitlines()[1].strip()
        assert entries[name].startswith(f"\n{meaning}\n")
        assert f"\n**Remedy:** {link_restarts(remedy[1])}" in entries[name]
    assert ONLY_IN_DRAINS.isdisjoint(entries)


def test_usher_explain_describes_every_finding(usher):
    for name, finding in FINDINGS.items():
        assert finding.doc, f"give the function of {name} a docstring"
        for output in ("text", "json", "markdown"):
            run = usher("explain", name, "-o", output)
            assert (run.exit_code, name in run.stdout) == (0, True)
    assert "a note" in usher("explain", "not-fail-closed").stdout


def test_every_warning_of_the_webhook_is_a_finding():
    source = "".join((ROOT / f"rules/warnings/{f}.py").read_text() for f in ("policies", "slips"))
    reasons = set(re.findall(r'"((?:[A-Z][a-z]+){2,})"', source))
    assert "MissingUnit" in reasons
    covered_by_others = {"GateOff", "GateOnlyWarns", "NamespaceExcluded", "UpstreamController"}
    names = {name.title().replace("-", "") for name in FINDINGS}
    # The first is not about pods. The second is only for admission, because it can be intended.
    assert reasons - names - covered_by_others == {"SurgeLabelMisplaced", "HoldsEveryPod"}
