"""Find the pods that policies would get denied."""

from collections.abc import Iterator, Sequence
from functools import cache
from typing import NamedTuple

from cli.manifests.objects import Manifest
from cli.validation.objects.admission import ValidationSettings
from cli.validation.report.findings import Notice
from cli.validation.repository.placement import known_name
from cli.validation.repository.policies.groups import Group
from cli.validation.repository.policies.labels import Labels
from cli.validation.repository.policies.matching import GivenPolicy, Match, PolicySet, new_pod
from cli.validation.repository.policies.workloads import Workload
from rules.admission.prediction import PodDenial, predict_denial
from rules.field import Path
from rules.mutations import register_responders
from rules.rule_parts.mutation import ApiMode
from rules.text.texts import printable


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
        self.skipped: set[GivenPolicy] = set()
        """The policies that the notices have named."""

    def denied_workloads(self) -> Iterator[Note | Notice]:
        """Yield a note for a certain denial, and a notice if unknown facts decide it."""
        for group in self._groups:
            if not group.policies:
                continue
            # As with kubectl apply, the last definition of a policy counts.
            last = {(each.namespace, each.name): each for each in group.policies}
            policies = PolicySet(each for each in last.values() if not each.unrendered)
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
                    self.skipped.update(each.given for each in possible if each.unknown)
                    yield _undecided_notice(workload, possible)

    def _denial(
        self, workload: Workload, matches: Sequence[Match], labels: Labels
    ) -> PodDenial | None:
        """Return the denial that only policies cause. Any other is an error already."""
        if not matches:
            return None
        settings = self._settings
        workload = workload._replace(namespace=workload.namespace or settings.namespace)
        pod = new_pod(
            workload, matches, labels, ApiMode(settings.mode), settings.policy.installation
        )
        denial = predict_denial(pod, settings.policy, settings.now)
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
    return Notice(
        printable(f"policies skipped for {known_name(workload.manifest.name)}: {skipped}")
    )
