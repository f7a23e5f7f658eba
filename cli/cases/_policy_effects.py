"""Apply a test case's policies to its pods, and compare the result with what the case expects."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from cli.cases._policy_files import PolicyFiles
from cli.cases._responders import ExpectedResponder
from cli.cases.schema import Case
from cli.manifests.objects import Manifest
from cli.suggestions import did_you_mean
from cli.validation._policies.labels import Labels, namespace_labels
from cli.validation._policies.matching import GivenPolicy, Match, find_namespaces, new_pod
from cli.validation._policies.workloads import Workload, find_workloads
from cli.validation.admission import ValidationSettings, violation_finding
from cli.validation.findings import Finding
from rules._admission.prediction import with_policy_responders
from rules._admission.responders import effective_responders_pod, responders_of
from rules._rule_parts.installation import SYSTEM_NAMESPACES
from rules._rule_parts.mutation import ApiMode
from rules._text.texts import printable
from rules.evaluate import evaluate
from rules.request import Operation, Request


class PolicyEffects(NamedTuple):
    faults: Sequence[str] = ()
    findings: Sequence[Finding] = ()
    """What the rules say about the pods that have gained responders."""
    has_workloads: bool = False


class _Outcome(NamedTuple):
    """What admission makes of a new pod."""

    priorities: Mapping[str, int | None]
    """By the responder's name."""
    findings: Sequence[Finding]


def apply_policies(
    case: Case,
    manifests: Sequence[Manifest],
    given: PolicyFiles,
    given_labels: Mapping[str, str] | None,
    settings: ValidationSettings,
) -> PolicyEffects:
    """Check each pod and pod template in ``manifests``."""
    has_expectations = case.selected_by is not None or case.responders is not None
    if not (has_expectations or given.policies.policies):
        return PolicyEffects()
    workloads = [found for each in manifests for found in find_workloads(each, settings.namespace)]
    if has_expectations and not workloads:
        return PolicyEffects(["selectedBy and responders need a pod or a workload in object"])
    namespaces = given.namespaces | find_namespaces(manifests)
    faults = list(_naming_faults(case.selected_by or (), given.policies.policies))
    findings: list[Finding] = []
    for workload in workloads:
        name = workload.namespace
        declared = namespaces.get(name, []) if given_labels is None else [given_labels]
        labels = namespace_labels(name, declared)
        matches = list(given.policies.matches(workload, labels))
        outcome = _admit(workload, [each for each in matches if not each.unknown], labels, settings)
        findings += outcome.findings
        unmet = [_cannot_tell(each) for each in matches if each.unknown]
        if not unmet or _is_same_for(case, outcome, _admit(workload, matches, labels, settings)):
            unmet = list(_selection_faults(case.selected_by, matches))
            unmet += _responder_faults(case.responders, outcome, name)
        faults += (f"{workload.manifest.name}: {each}" for each in unmet)
    return PolicyEffects(list(map(printable, faults)), findings, has_workloads=bool(workloads))


def _admit(
    workload: Workload, matches: Sequence[Match], labels: Labels, settings: ValidationSettings
) -> _Outcome:
    mode = ApiMode(settings.mode)
    pod, additions = with_policy_responders(new_pod(workload, matches, labels, mode))
    request = Request(
        Operation.CREATE,
        settings.now,
        pod,
        namespace=workload.namespace,
        root=workload.root,
        user=None if workload.root else settings.user,  # A controller creates a workload's pods.
    )
    violations = evaluate(request, settings.policy).violations if additions else ()
    return _Outcome(
        {each.name: each.priority for each in responders_of(effective_responders_pod(pod, mode))},
        [violation_finding(workload.manifest, each, each.error.field) for each in violations],
    )


def _is_same_for(case: Case, certain: _Outcome, possible: _Outcome) -> bool:
    """Whether the policies that only may select a pod make no difference to a case."""
    if case.selected_by is not None:
        return False
    if case.responders is not None and certain.priorities != possible.priorities:
        return False
    return {each.rule for each in certain.findings} == {each.rule for each in possible.findings}


def _cannot_tell(found: Match) -> str:
    needs_pod = found.decided.spec.pod_selector != found.given.policy.spec.pod_selector
    remedy = "test a Pod with its final labels" if needs_pod else "set namespaceLabels"
    return f"whether {found.given} selects it depends on {' and '.join(found.unknown)}; {remedy}"


def _naming_faults(names: Sequence[str], policies: Sequence[GivenPolicy]) -> Iterator[str]:
    for name in names:
        meant = sorted({str(each) for each in policies if name in _names_of(each)})
        if not meant:
            hint = did_you_mean(name, {known for each in policies for known in _names_of(each)})
            yield f"selectedBy: no policy '{name}' in policies{hint}"
        elif len(meant) > 1:
            yield f"selectedBy: '{name}' is ambiguous; write {' or '.join(meant)}"


def _names_of(policy: GivenPolicy) -> set[str]:
    return {policy.name, str(policy)}


def _selection_faults(expected: Sequence[str] | None, matches: Sequence[Match]) -> Iterator[str]:
    if expected is None:
        return
    for name in expected:
        if not any(name in _names_of(each.given) for each in matches):
            yield f"should be selected by {name}, and is not"
    for each in matches:
        if _names_of(each.given).isdisjoint(expected):
            yield f"is selected by {each.given}, which selectedBy does not list"


def _responder_faults(
    expected: Sequence[ExpectedResponder] | None, outcome: _Outcome, namespace: str
) -> Iterator[str]:
    if expected is None:
        return
    reason = f"; policies add none in {namespace}" if namespace in SYSTEM_NAMESPACES else ""
    for each in expected:
        if each.name not in outcome.priorities:
            yield f"should have the responder {each.name}, and does not{reason}"
        elif each.priority not in (None, priority := outcome.priorities[each.name]):
            yield f"should have {each.name} with priority {each.priority}, not {priority}"
    for name in outcome.priorities:
        if all(each.name != name for each in expected):
            yield f"has the responder {name}, which responders does not list"
