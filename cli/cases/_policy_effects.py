"""Apply a test case's policies to its pods, and compare the result with what the case expects."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from cli.cases._clusters import beside_inline_object, may_meet, possible_clusters
from cli.cases._deployments import Deployed, Deployments
from cli.cases._manifests import Sourced
from cli.cases._policy_files import Definition, PolicyFiles
from cli.cases._responders import ExpectedResponder
from cli.cases.schema import Case
from cli.suggestions import did_you_mean
from cli.validation._policies.labels import Labels, namespace_labels
from cli.validation._policies.matching import (
    GivenPolicy,
    Match,
    PolicySet,
    find_namespaces,
    new_pod,
)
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


class Surroundings(NamedTuple):
    """What a case says about the cluster."""

    files: PolicyFiles
    namespace_labels: Mapping[str, str] | None
    is_namespace_given: bool


def apply_policies(
    case: Case,
    objects: Sequence[Sourced],
    surroundings: Surroundings,
    deployments: Deployments,
    settings: ValidationSettings,
) -> PolicyEffects:
    """Check each pod and pod template in ``objects``, in each way in which it is deployed."""
    files = surroundings.files
    has_expectations = case.selected_by is not None or case.responders is not None
    if not (has_expectations or files.definitions or files.unbuilt):
        return PolicyEffects()
    with_pods = [(source, each) for source, each in objects if any(find_workloads(each, ""))]
    workloads = [
        (found, each)
        for each in deployments.of(with_pods)
        for found in find_workloads(each.placed, settings.namespace)
    ]
    if not workloads:
        faults = ["selectedBy and responders need a pod or a workload in object"]
        return PolicyEffects(faults if has_expectations else ())
    namespaces = deployments.of(each for each in objects if find_namespaces([each[1]]))
    declared = (files.namespaces, list(namespaces))
    faults = (
        [] if files.unbuilt else list(_naming_faults(case.selected_by or (), files.definitions))
    )
    findings: list[Finding] = []
    for workload, deployed in workloads:
        needed = [deployed, *(each for each in files.unbuilt if may_meet(deployed, each))]
        if unbuilt := [each for each in needed if each.failure]:
            faults += (f"{each.manifest.name}: {each.failure}" for each in unbuilt)
            continue
        labels = _labels_of_namespace(workload.namespace, deployed, declared, surroundings)
        build = f" (in the build of {deployed.build})" if deployed.build else ""
        for policies in possible_clusters(deployed, files.definitions):
            placed = policies
            if not surroundings.is_namespace_given:
                placed = [beside_inline_object(p, deployed, workload.namespace) for p in policies]
            effects = _apply_to_workload(case, workload, placed, labels, settings)
            findings += (each for each in effects.findings if each not in findings)
            faults += (f"{workload.manifest.name}: {each}{build}" for each in effects.faults)
    return PolicyEffects(list(map(printable, dict.fromkeys(faults))), findings, has_workloads=True)


def _labels_of_namespace(
    name: str,
    workload: Deployed,
    declared: Sequence[Sequence[Deployed]],
    surroundings: Surroundings,
) -> Labels:
    """Of the lists of Namespaces in ``declared``, the last that has this one counts."""
    if surroundings.namespace_labels is not None:
        return namespace_labels(name, [surroundings.namespace_labels])
    found: dict[str, list[Any]] = {}
    for namespaces in declared:
        met = (each for each in namespaces if may_meet(workload, each) and not each.failure)
        found |= find_namespaces(each.placed for each in met)
    return namespace_labels(name, found.get(name, []))


def _apply_to_workload(
    case: Case,
    workload: Workload,
    policies: Sequence[Definition],
    labels: Labels,
    settings: ValidationSettings,
) -> PolicyEffects:
    names = {each.given: _names_of(each) for each in policies}
    # A namespace has one policy of each name, so the copies in other namespaces do not count.
    local = {each.name for each in names if each.namespace == workload.namespace}
    in_reach = (
        each
        for each in names
        if each.namespace in (None, workload.namespace) or each.name not in local
    )
    matches = list(PolicySet(in_reach).matches(workload, labels))
    matched = {each.given for each in matches}
    if unrendered := [each for each in policies if each.unknown_fields and each.given in matched]:
        return PolicyEffects([_needs_values(each) for each in unrendered])
    outcome = _admit(workload, [each for each in matches if not each.unknown], labels, settings)
    unmet = [_cannot_tell(each, workload) for each in matches if each.unknown]
    if not unmet or _is_same_for(case, outcome, _admit(workload, matches, labels, settings)):
        selecting = {each.given: names[each.given] for each in matches}
        unmet = list(_selection_faults(case.selected_by, selecting))
        unmet += _responder_faults(case.responders, outcome, workload.namespace)
    return PolicyEffects(unmet, outcome.findings)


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


def _cannot_tell(found: Match, workload: Workload) -> str:
    needs_pod = found.decided.spec.pod_selector != found.given.policy.spec.pod_selector
    remedy = "test a Pod with its final labels" if needs_pod else "set namespaceLabels"
    if found.given.namespace not in (None, workload.namespace):
        remedy = "test rendered files that have their final namespaces"
    return f"whether {found.given} selects it depends on {' and '.join(found.unknown)}; {remedy}"


def _needs_values(policy: Definition) -> str:
    return (
        f"{policy.given} may select it, and has a placeholder in "
        f"{' and '.join(policy.unknown_fields)}; test the rendered policy"
    )


def _naming_faults(names: Sequence[str], policies: Sequence[Definition]) -> Iterator[str]:
    for name in names:
        kinds = {each.given.manifest.name.kind for each in policies if name in _names_of(each)}
        if not kinds:
            hint = did_you_mean(name, {known for each in policies for known in _names_of(each)})
            yield f"selectedBy: no policy '{name}' in policies{hint}"
        elif len(kinds) > 1:
            meant = " or ".join(f"{kind}/{name}" for kind in sorted(kinds))
            yield f"selectedBy: '{name}' is ambiguous; write {meant}"


def _names_of(policy: Definition) -> set[str]:
    """A case can use the name in the file or in the build, with or without the kind."""
    written = policy.deployed.written.name
    return {policy.given.name, str(policy.given), written.name, f"{written.kind}/{written.name}"}


def _selection_faults(
    expected: Sequence[str] | None, selecting: Mapping[GivenPolicy, set[str]]
) -> Iterator[str]:
    if expected is None:
        return
    for name in expected:
        if not any(name in names for names in selecting.values()):
            yield f"should be selected by {name}, and is not"
    for policy, names in selecting.items():
        if names.isdisjoint(expected):
            yield f"is selected by {policy}, which selectedBy does not list"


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
