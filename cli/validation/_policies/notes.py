"""Find the policies that select nothing, and the pods that policies would get denied."""

from collections.abc import Iterator, Sequence
from functools import cache
from typing import NamedTuple

from cli.manifests.objects import Manifest
from cli.validation._policies.check import SELECTED_WORKLOADS
from cli.validation._policies.groups import Group
from cli.validation._policies.labels import Labels, decided_part
from cli.validation._policies.matching import GivenPolicy, Match, PolicySet, new_pod
from cli.validation._policies.workloads import Workload
from cli.validation.admission import ValidationSettings
from cli.validation.findings import Notice
from rules._admission.prediction import PodAdmission, PodDenial, predict_denial
from rules._rule_parts.mutation import ApiMode
from rules._text.texts import printable
from rules.field import Path
from rules.mutations import register_responders
from rules.policies import ClusterResponderPolicy, LabelSelector, selector_matches
from rules.policy._selector_text import format_selector


class Note(NamedTuple):
    group: Group
    manifest: Manifest
    rule: str
    field: Path
    message: str


class PolicyReview:
    """Applies the policies of the input to its workloads."""

    def __init__(self, groups: Sequence[Group], settings: ValidationSettings) -> None:
        self._groups = groups
        self._settings = settings
        self._labels_of = cache(Group.namespace_labels)

    def unused_policies(self) -> Iterator[Note]:
        """A policy is in use if it may select a workload that may reach the same cluster."""
        group_of = {policy: group for group in self._groups for policy in group.policies}
        policies = PolicySet(group_of)
        used: set[GivenPolicy] = set()
        for group in self._groups:
            for workload in group.workloads:
                labels = self._labels_of(group, workload.namespace)
                for found in policies.matches(workload, labels, skipped=used):
                    if group_of[found.given].may_share_cluster(group):
                        used.add(found.given)
        for policy, group in group_of.items():
            if policy not in used and any(self._namespaces_in_reach(policy, group)):
                yield self._unused_note(policy, group)

    def _namespaces_in_reach(self, policy: GivenPolicy, own: Group) -> Iterator[Labels]:
        """Yield the namespace's labels for each workload that a policy could be meant for."""
        default = self._settings.namespace
        for group in filter(own.may_share_cluster, self._groups):
            for workload in group.workloads:
                namespace = workload.namespace or group.likely_namespace or default
                is_near = policy.namespace is None or (policy.namespace or default) == namespace
                if not is_near and group is own:
                    is_near = own.origin(workload.manifest) == own.origin(policy.manifest)
                if is_near and not workload.is_fragment and policy.may_apply_in(workload.namespace):
                    yield self._labels_of(group, workload.namespace)

    def _unused_note(self, given: GivenPolicy, group: Group) -> Note:
        policy = given.policy
        field, selector = "spec.podSelector", policy.spec.pod_selector
        subject = "the input's workloads in the policy's namespace"
        if isinstance(policy, ClusterResponderPolicy):
            subject = "the input's workloads in the policy's namespaces"
            namespaces = policy.spec.namespace_selector
            if not any(
                selector_matches(decided_part(namespaces, labels), labels.values)
                for labels in self._namespaces_in_reach(given, group)
            ):
                field, selector = "spec.namespaceSelector", namespaces
                subject = "the namespaces of the input's workloads"
        message = f"'{format_selector(selector or LabelSelector())}' selects none of {subject}"
        return Note(group, given.manifest, SELECTED_WORKLOADS, Path(field), message)

    def denied_workloads(self) -> Iterator[Note | Notice]:
        """Yield a note for a certain denial, and a notice if unknown facts decide it."""
        for group in self._groups:
            if not group.policies:
                continue
            # As with kubectl apply, the last definition of a policy counts.
            policies = PolicySet({(p.namespace, p.name): p for p in group.policies}.values())
            for workload in group.workloads:
                labels = self._labels_of(group, workload.namespace)
                possible = list(policies.matches(workload, labels))
                certain = [each for each in possible if not each.unknown]
                denial = possible_denial = self._denial(workload, certain, labels)
                if len(certain) < len(possible):
                    possible_denial = self._denial(workload, possible, labels)
                if denial and possible_denial:
                    yield _denial_note(group, workload, denial)
                elif denial or possible_denial:
                    yield _undecided_notice(workload, possible)

    def _denial(
        self, workload: Workload, matches: Sequence[Match], labels: Labels
    ) -> PodDenial | None:
        """Return the denial that only policies cause. Any other is an error already."""
        if not matches:
            return None
        settings = self._settings
        workload = workload._replace(namespace=workload.namespace or settings.namespace)
        pod = new_pod(workload, matches, labels, ApiMode(settings.mode))
        admission = PodAdmission(settings.policy, adds_responders=True)
        denial = predict_denial(pod, admission, settings.now)
        return denial if denial and denial.additions else None


def _denial_note(group: Group, workload: Workload, denial: PodDenial) -> Note:
    message = (
        f"a new pod would be denied after {register_responders.MUTATION.name} adds "
        f"{denial.additions}: {denial.violation.error.message}"
    )
    return Note(group, workload.manifest, denial.violation.rule, workload.root, message)


def _undecided_notice(workload: Workload, matches: Sequence[Match]) -> Notice:
    skipped = "; ".join(
        f"{each.given} (missing {' and '.join(each.unknown)})" for each in matches if each.unknown
    )
    return Notice(printable(f"policies skipped for {workload.manifest.name}: {skipped}"))
