"""Every case of ``tests/cases`` over HTTP: verdict, causes, warnings and audit annotations."""

import json
from collections.abc import Iterator

import pytest

from rules.catalog import RULES
from rules.rule import DenialReason
from rules.warnings.policies import EFFECTIVE_POLICY
from tests.builders.case_reviews import review
from tests.builders.reviews import UID
from tests.cases import Case, Wanted, load_cases
from tests.fakes.case_lookups import CaseCluster
from tests.webhook.running import Running, running


@pytest.fixture(scope="module")
def cluster() -> CaseCluster:
    return CaseCluster()


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory, cluster: CaseCluster) -> Iterator[Running]:
    with pytest.MonkeyPatch.context() as patch:
        for memory in ("ALLOWED_SECONDS", "DENIED_SECONDS", "POD_SECONDS"):
            patch.setattr(f"cluster.admission.facts.{memory}", 0)
        with running(tmp_path_factory.mktemp("site"), cluster=cluster) as site:
            yield site


def is_invalid_in_kubernetes(case: Case, wanted: Wanted) -> bool:
    """Of a pod, workload or policy, Kubernetes validates only the native list of responders."""
    rule = RULES[wanted.rule]
    if wanted.enforcement != "deny" or rule.outcome != DenialReason.INVALID:
        return False
    if case.object["kind"] in ("Eviction", "EvictionRequest"):
        return True
    has_native_list = '"evictionResponders"' in json.dumps([case.object, case.old_object])
    return has_native_list and not rule.guard and "annotations" not in wanted.field


@pytest.mark.parametrize("case", load_cases(), ids=lambda case: case.id)
def test_each_case_gets_its_expected_response_over_http(
    site: Running, cluster: CaseCluster, case: Case
) -> None:
    cluster.case = case
    answer = site.call(review(case))
    assert answer.status == 200
    response = answer.response
    assert (response["uid"], response["allowed"]) == (UID, not case.denied)
    denied = {(w.type, w.field) for w in case.wanted if w.enforcement == "deny"}
    warned = {w.field for w in case.wanted if w.enforcement == "warn"}
    status = response.get("status", {})
    causes = status.get("details", {}).get("causes", [])
    assert {(cause["reason"], cause["field"]) for cause in causes} == denied
    warnings = [each for each in response.get("warnings", []) if EFFECTIVE_POLICY not in each]
    if status.get("code") == 422:
        hint = warnings.pop(0)
        assert all(w.rule in hint for w in case.wanted if w.enforcement == "deny")
    assert {warning.split(":")[0] for warning in warnings} == warned
    if case.denied:
        is_invalid = any(is_invalid_in_kubernetes(case, w) for w in case.wanted)
        wanted = (422, "Invalid") if is_invalid else (403, "Forbidden")
        assert (status["code"], status["reason"]) == wanted
    audited = json.loads(response["auditAnnotations"].get("violations", "[]"))
    audited = [entry for entry in audited if entry["rule"] != EFFECTIVE_POLICY]  # not in the cases
    assert {(entry["rule"], entry["field"]) for entry in audited} == {
        (wanted.rule, wanted.field) for wanted in case.wanted
    }
