"""Name the policies that a case assumes to be deployed, although only their workload is seen to be.

This never changes a verdict: another repository, or a person, may deploy such a policy.
"""

import os
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from cli.cases._deployments import Deployed, Deployments
from cli.validation._repository.applications import may_have_application
from cli.validation._repository.files import read_text
from cli.validation._repository.placement import known_name
from cli.validation._repository.targets import Target


def assumption_warnings(
    workload: Deployed, policies: Sequence[Deployed], deployments: Deployments
) -> Iterator[str]:
    """``policies`` has each copy of each policy that may select the workload."""
    for policy in policies:
        if workload.path is None or policy.path is None or policy.target is None:
            continue  # a sample
        key = policy.path, policy.written.name
        copies = {each.target for each in policies if (each.path, each.written.name) == key}
        if workload.target in copies:
            continue
        targets = deployments.possible_targets(workload.path, policy.path)
        own = _gitops_targets(workload, workload.path, targets)
        # A copy that does not select the workload, as in another namespace, is of no use to it.
        others = set(deployments.targets_with(policy.path)) - copies
        users = [each for each in _users(policy.path, targets) if each not in others]
        place = policy.target.kustomization.directory
        if own and (missing := _missing_link(place, users, own, targets)):
            yield (
                f"nothing is seen to deploy {os.path.relpath(missing)}; assumed that "
                f"{known_name(policy.written.name)} reaches the cluster in another way"
            )


def _gitops_targets(workload: Deployed, path: Path, targets: Sequence[Target]) -> list[Target]:
    """Return the targets by which Flux or Argo CD deploys this copy of a workload."""
    if workload.target and workload.target.deployers:
        return [workload.target]
    # A path with a variable is only a guess, as is a path in a script.
    return [
        each
        for each in _users(workload.target.file if workload.target else path, targets)
        if any(may_have_application(read_text(file) or "") for file in each.deployers)
    ]


def _missing_link(
    place: Path,
    of_policy: Sequence[Target],
    of_workload: Sequence[Target],
    targets: Sequence[Target],
) -> Path | None:
    """Return the policy's ``place``, or an application above it, if nothing deploys that."""
    if not _deployers(of_policy):
        return place
    policy_chain = {*of_policy, *_parents(of_policy, targets)}
    workload_parents = _parents(of_workload, targets)
    applications, own = _deployers(policy_chain), _deployers([*of_workload, *workload_parents])
    is_guessed = not all(each.is_certain for each in policy_chain)
    if is_guessed or policy_chain & workload_parents or applications & own:
        return None
    # Someone must apply the first application of each chain by hand. So one counts as left out only
    # below a kustomization that lists the workload's, or that is deployed and omits none of those.
    unlisted = [each for each in own if not _users(each, targets)]
    deployed = (each for each in targets if each.is_certain and each.deployers - applications)
    folders = _folders(workload_parents) | (_folders(deployed) - _folders_above(unlisted))
    first = [each for each in applications if _deployers(_users(each, targets)) <= {each}]
    left_out = [
        each
        for each in first
        if not _deployers(_users(each, targets)) and not folders.isdisjoint(each.parents)
    ]
    return min(left_out) if left_out and left_out == first else None


def _parents(children: Iterable[Target], targets: Sequence[Target]) -> set[Target]:
    """Return the targets that have the applications of ``children``, directly or through others."""
    found: set[Target] = set()
    seen: set[Path] = set()
    files = _deployers(children)
    while files:
        seen |= files
        found.update(each for file in files for each in _users(file, targets))
        files = _deployers(found) - seen
    return found


def _users(file: Path, targets: Iterable[Target]) -> list[Target]:
    return [each for each in targets if file in each.kustomization.files]


def _deployers(targets: Iterable[Target]) -> set[Path]:
    return {file for each in targets for file in each.deployers}


def _folders(targets: Iterable[Target]) -> set[Path]:
    return {file.parent for each in targets for file in each.kustomization.kustomizations}


def _folders_above(files: Iterable[Path]) -> set[Path]:
    return {folder for file in files for folder in file.parents}
