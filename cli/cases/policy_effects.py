"""Apply a test case's policies to its pods, and compare the result with what the case expects."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import NamedTuple

from cli.cases.assumed_policies import assumption_warnings
from cli.cases.clusters import Cluster, Stated, possible_clusters
from cli.cases.deployments import Deployed, Deployments
from cli.cases.manifests import Sourced
from cli.cases.policy_files import Definition
from cli.cases.policy_index import PolicyIndex
from cli.cases.schema import Case, ExpectedResponder
from cli.terminal.suggestions import did_you_mean
from cli.validation.objects.admission import ValidationSettings, violation_finding
from cli.validation.objects.assumptions import name_assumption
from cli.validation.objects.responder_declarations import pod_template_paths
from cli.validation.report.findings import Finding
from cli.validation.repository.placement import known_name
from cli.validation.repository.policies.labels import NAMESPACE_NAME, Labels
from cli.validation.repository.policies.matching import (
    GivenPolicy,
    Match,
    PolicySet,
    find_namespaces,
    new_pod,
)
from cli.validation.repository.policies.workloads import Workload, find_workloads
from rules.admission.prediction import with_policy_responders
from rules.admission.responders import effective_responders_pod, responders_of
from rules.evaluate import evaluate
from rules.model.request import Operation, Request
from rules.rule_parts.installation import Installation
from rules.rule_parts.mutation import ApiMode
from rules.text.texts import printable


class PolicyEffects(NamedTuple):
    faults: Sequence[str] = ()
    findings: Sequence[Finding] = ()
    """What the rules say about the pods that have gained responders."""
    has_workloads: bool = False
    warnings: Sequence[str] = ()
    remedies: Sequence[str] = ()
    """What to add to the faults of a case that fails."""


class _Outcome(NamedTuple):
    """What admission makes of a new pod."""

    priorities: Mapping[str, int | None]
    """By the responder's name."""
    findings: Sequence[Finding]


def apply_policies(
    case: Case,
    objects: Sequence[Sourced],
    index: PolicyIndex,
    stated: Stated,
    deployments: Deployments,
    settings: ValidationSettings,
) -> PolicyEffects:
    """Check each pod and pod template in ``objects``, in each way in which it is deployed."""
    has_expectations = case.selected_by is not None or case.responders is not None
    if not (has_expectations or index.files.definitions or index.files.unbuilt):
        return PolicyEffects()
    workloads = _deployed_workloads(objects, deployments)
    if not workloads:
        faults = ["selectedBy and responders need a pod or a workload in object"]
        return PolicyEffects(faults if has_expectations else ())
    own_namespaces = list(deployments.of(each for each in objects if find_namespaces([each[1]])))
    names = case.selected_by or ()
    faults = [] if index.files.unbuilt else list(_naming_faults(names, index))
    findings: list[Finding] = []
    warnings: list[str] = []
    remedies: list[str] = []
    for deployed in workloads:
        templates = list(find_workloads(deployed.placed, settings.namespace))
        files = index.files_for(deployed, templates, names, stated)
        may_meet = partial(deployments.may_meet, deployed)
        needed = [deployed, *filter(may_meet, files.unbuilt)]
        if unbuilt := [each for each in needed if each.failure]:
            faults += (f"{each.manifest.name}: not judged: {each.failure}" for each in unbuilt)
            continue
        policies = [each for each in files.definitions if may_meet(each.deployed)]
        namespaces = [list(filter(may_meet, each)) for each in (files.namespaces, own_namespaces)]
        warnings += _warnings(deployed, chain((each.deployed for each in policies), *namespaces))
        omitted = [each for each in policies if each.is_omitted_for(deployed)]
        policies = [each for each in policies if not each.is_omitted_for(deployed)]
        selecting: list[Deployed] = []
        for workload in templates:
            for cluster in possible_clusters(workload, deployed, omitted, namespaces, stated):
                remedies += _remedies_for_omitted(cluster)
            for cluster in possible_clusters(workload, deployed, policies, namespaces, stated):
                effects = _apply_in_cluster(case, cluster, settings)
                findings += (each for each in effects.findings if each not in findings)
                faults += (_locate(each, cluster) for each in effects.faults)
                warnings += cluster.warnings
                selecting += _selecting(cluster)
        warnings += assumption_warnings(deployed, selecting, deployments)
    faults = list(map(printable, dict.fromkeys(faults)))
    remedies = list(map(printable, dict.fromkeys(remedies)))
    return PolicyEffects(faults, findings, has_workloads=True, warnings=warnings, remedies=remedies)


def _deployed_workloads(objects: Sequence[Sourced], deployments: Deployments) -> list[Deployed]:
    """A patch needs no pod template to stand for a workload."""
    candidates = (
        (source, each)
        for source, each in objects
        if pod_template_paths(each) or deployments.is_patch(source)
    )
    return [
        each
        for each in deployments.of(candidates)
        if any(find_workloads(each.manifest, ""))
        or (each.failure and pod_template_paths(each.manifest))
    ]


def _warnings(workload: Deployed, others: Iterable[Deployed]) -> Iterator[str]:
    """A file with both a policy and its workload, such as a saved build, need not be deployed."""
    concerned = (each for each in others if each.target or each.path != workload.path)
    return (each.warning for each in (workload, *concerned) if each.warning)


def _remedies_for_omitted(cluster: Cluster) -> Iterator[str]:
    """Say how to deploy each omitted policy that could then select the workload."""
    steps = {each.given: each.deployed.how_to_deploy for each in cluster.policies}
    for found in PolicySet(steps).matches(cluster.workload, cluster.labels):
        yield (
            f"{found.given} is not deployed: {steps[found.given]}; "
            "if it is only a sample, write it inline in the case file"
        )


def _selecting(cluster: Cluster) -> list[Deployed]:
    """Return the policies that select the workload, or may."""
    policies = PolicySet(each.given for each in cluster.policies)
    matched = {each.given for each in policies.matches(cluster.workload, cluster.labels)}
    return [each.deployed for each in cluster.policies if each.given in matched]


def _locate(fault: str, cluster: Cluster) -> str:
    builds = f" (in the build of {' and '.join(cluster.builds)})" if cluster.builds else ""
    return f"{known_name(cluster.workload.manifest.name)}: {fault}{builds}"


def _apply_in_cluster(case: Case, cluster: Cluster, settings: ValidationSettings) -> PolicyEffects:
    workload, labels, policies = cluster.workload, cluster.labels, cluster.policies
    names = {each.given: each.names for each in policies}
    matches = list(PolicySet(names).matches(workload, labels))
    matched = {each.given for each in matches}
    if unrendered := [each for each in policies if each.unknown_fields and each.given in matched]:
        return PolicyEffects([_needs_values(each) for each in unrendered])
    outcome = _admit(workload, [each for each in matches if not each.unknown], labels, settings)
    unmet = [_cannot_tell(each, workload) for each in matches if each.unknown]
    if not unmet or _is_same_for(case, outcome, _admit(workload, matches, labels, settings)):
        selecting = {each.given: names[each.given] for each in matches}
        unmet = list(_selection_faults(case.selected_by, selecting))
        installation = settings.policy.installation
        unmet += _responder_faults(case.responders, outcome, workload.namespace, installation)
    return PolicyEffects(unmet, outcome.findings)


def _admit(
    workload: Workload, matches: Sequence[Match], labels: Labels, settings: ValidationSettings
) -> _Outcome:
    mode = ApiMode(settings.mode)
    new = new_pod(workload, matches, labels, mode, settings.policy.installation)
    pod, additions = with_policy_responders(new)
    request = Request(
        Operation.CREATE,
        settings.now,
        pod,
        namespace=workload.namespace,
        root=workload.root,
        user=None if workload.root else settings.user,  # A controller creates a workload's pods.
        has_controller=bool(workload.root),
    )
    violations = evaluate(request, settings.policy, new.facts).violations if additions else ()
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
    is_elsewhere = found.given.namespace not in (None, workload.namespace)
    if is_elsewhere or any(each.endswith(NAMESPACE_NAME) for each in found.unknown):
        remedy = "set namespace in the case file"
    unknown = " and ".join(found.unknown)
    return f"not judged: whether {found.given} selects it depends on {unknown}; {remedy}"


def _needs_values(policy: Definition) -> str:
    return (
        f"not judged: {policy.given} may select it, and has a placeholder in "
        f"{' and '.join(policy.unknown_fields)}; test the rendered policy"
    )


def _naming_faults(names: Sequence[str], index: PolicyIndex) -> Iterator[str]:
    for name in names:
        kinds = index.kinds.get(name)
        if not kinds:
            yield f"selectedBy: no policy '{name}' in policies{did_you_mean(name, index.kinds)}"
        elif len(kinds) > 1:
            meant = " or ".join(f"{kind}/{name}" for kind in sorted(kinds))
            yield f"selectedBy: '{name}' is ambiguous; write {meant}"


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
    expected: Sequence[ExpectedResponder] | None,
    outcome: _Outcome,
    namespace: str,
    installation: Installation,
) -> Iterator[str]:
    if expected is None:
        return
    adds_responders = installation.adds_responders_in(namespace)
    reason = "" if adds_responders else f"; policies add none in {namespace}"
    if not installation.pod_policies:
        reason = name_assumption(reason, "PodWebhookOff", installation)
    for each in expected:
        if each.name not in outcome.priorities:
            yield f"should have the responder {each.name}, and does not{reason}"
        elif each.priority not in (None, priority := outcome.priorities[each.name]):
            yield f"should have {each.name} with priority {each.priority}, not {priority}"
    for name in outcome.priorities:
        if all(each.name != name for each in expected):
            yield f"has the responder {name}, which responders does not list"
