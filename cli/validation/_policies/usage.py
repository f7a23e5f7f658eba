"""Find the policies that select nothing, and those for which the input cannot tell."""

from collections import defaultdict
from collections.abc import Container, Iterator, Sequence
from functools import cache

from cli.validation._policies.check import SELECTED_WORKLOADS
from cli.validation._policies.groups import Group
from cli.validation._policies.labels import Labels, decided_part
from cli.validation._policies.matching import GivenPolicy, PolicySet
from cli.validation._policies.notes import Note
from cli.validation._policies.unbuilt_targets import UnbuiltTargets
from cli.validation._repository.placement import known_name
from cli.validation.findings import Notice
from rules._text.texts import printable
from rules.field import Path
from rules.policies import ClusterResponderPolicy, LabelSelector, selector_matches
from rules.policy._selector_text import format_selector


class PolicyUsage:
    """A policy is in use if it selects a built or plain workload that may reach its cluster."""

    def __init__(
        self, groups: Sequence[Group], unbuilt: UnbuiltTargets, default_namespace: str
    ) -> None:
        self._unbuilt = unbuilt
        self._default_namespace = default_namespace
        self._labels_of = cache(Group.namespace_labels)
        self._group_of = {policy: group for group in groups for policy in group.policies}
        self._policies = PolicySet(self._group_of)
        self._groups: list[Group] = []
        self._used: set[GivenPolicy] = set()
        self._doubts: dict[GivenPolicy, str] = {}
        """What it depends on, for each policy that only may select a workload."""
        for group in groups:
            self._add(group)

    def search_unbuilt_targets(self) -> None:
        """Look in the kustomizations that do not concern Usher, while a policy needs that."""
        for group in self._unbuilt.groups(self._unused):
            self._add(group)

    def results(self, already_named: Container[GivenPolicy]) -> Iterator[Note | Notice]:
        """Yield a note for each policy that selects nothing, and name those without a verdict."""
        not_judged: defaultdict[str, dict[str, None]] = defaultdict(dict)
        for policy, reason in self._doubts.items():
            if policy not in self._used and policy not in already_named:
                not_judged[reason][str(known_name(policy.manifest.name))] = None
        # If the input has only policy files, the user expects no verdict on their selectors.
        is_verdict_expected = any(each.workloads or each.is_deployed for each in self._groups)
        for policy in self._unused():
            group = self._group_of[policy]
            if any(self._namespaces_in_reach(policy, group)):
                yield self._unused_note(policy, group)
            elif is_verdict_expected or self._unbuilt.has_unseen_pods:
                unseen = self._unbuilt.describe_unseen()
                reason = f"the input has no workload in the same namespace; {unseen}"
                not_judged[reason][str(known_name(policy.manifest.name))] = None
        for reason, names in not_judged.items():
            yield Notice(printable(f"selectors not judged for {', '.join(names)}: {reason}"))
        yield from self._unbuilt.notices()

    def _add(self, group: Group) -> None:
        self._groups.append(group)
        for workload in group.workloads:
            labels = self._labels_of(group, workload.namespace)
            for found in self._policies.matches(workload, labels, skipped=self._used):
                if not self._group_of[found.given].may_share_cluster(group):
                    continue
                if found.unknown:
                    unknown = " and ".join(found.unknown)
                    doubt = (
                        f"a match with {known_name(workload.manifest.name)} depends on {unknown}"
                    )
                    self._doubts.setdefault(found.given, doubt)
                else:
                    self._used.add(found.given)

    def _unused(self) -> list[GivenPolicy]:
        matched = self._used | self._doubts.keys()
        return [each for each in self._group_of if each not in matched]

    def _namespaces_in_reach(self, policy: GivenPolicy, own: Group) -> Iterator[Labels]:
        """Yield the namespace's labels for each workload that a policy could be meant for."""
        default = self._default_namespace
        for group in filter(own.may_share_cluster, self._groups):
            for workload in group.workloads:
                namespace = workload.namespace or default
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
        message = (
            f"'{format_selector(selector or LabelSelector())}' selects none of {subject}; "
            f"{self._unbuilt.describe_unseen()}"
        )
        return Note(group, given.manifest, SELECTED_WORKLOADS, Path(field), message)
