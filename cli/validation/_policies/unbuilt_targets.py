"""Build further kustomizations in search of a policy's workloads, and name those that remain."""

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache, cached_property
from pathlib import Path
from typing import Final

from cli.manifests.objects import Manifest
from cli.validation._policies.groups import Group, groups_of
from cli.validation._policies.matching import GivenPolicy, policy_model
from cli.validation._policies.workloads import Workload, find_workloads
from cli.validation._repository.build import Builder, BuildError
from cli.validation._repository.files import parsable_manifests, read_text
from cli.validation._repository.targets import Target
from cli.validation.findings import Notice
from rules._text.texts import printable
from rules.policies import selector_matches

_MAX_BUILDS: Final = 50
"""A policy for an operator's pods would otherwise have each run build a whole repository."""
_MAX_NAMES: Final = 3


class UnbuiltTargets:
    """The kustomizations that validation did not need to build, or could not."""

    def __init__(
        self,
        targets: Iterable[Target],
        files: Mapping[Path, Sequence[Manifest]],
        builder: Builder,
        default_namespace: str,
    ) -> None:
        self._targets = list(targets)
        self._files = files
        self._builder = builder
        self._default_namespace = default_namespace
        self._manifests_in = cache(self._read)

    def build_for(self, policies: Sequence[GivenPolicy]) -> Iterator[Group]:
        """Build one target after the other, starting with the most promising."""
        buildable = [each for each in self._unseen if not each.kustomization.obstacle]
        buildable.sort(key=lambda each: not self._is_promising(each, policies))
        for target in buildable[:_MAX_BUILDS]:
            with suppress(BuildError):
                built = self._builder.build(target.kustomization)
                self._unseen.remove(target)
                yield from groups_of(target, built, self._default_namespace)

    @property
    def has_unseen_pods(self) -> bool:
        return bool(self._unseen)

    def describe_unseen(self) -> str:
        """Say which pods no group has."""
        text = "not seen: the pods of charts and operators"
        names = sorted({os.path.relpath(each.file) for each in self._unseen})
        if len(names) > _MAX_NAMES:
            names[_MAX_NAMES:] = [f"and {len(names) - _MAX_NAMES} more"]
        return printable(
            f"{text}, and of what was not built: {', '.join(names)}" if names else text
        )

    def notices(self) -> Iterator[Notice]:
        """Name the policies that are in these targets."""
        for target in self._targets:
            names = [str(each.name) for each in self._written(target) if policy_model(each)]
            if names:
                reason = f"{os.path.relpath(target.file)} was not built"
                yield Notice(printable(f"selectors not judged for {', '.join(names)}: {reason}"))

    @cached_property
    def _unseen(self) -> list[Target]:
        """The targets that may have workloads. Nothing deploys a component by itself."""
        return [
            each
            for each in self._targets
            if not each.kustomization.is_component
            and (each.kustomization.obstacle or self._workloads(each))
        ]

    def _is_promising(self, target: Target, policies: Sequence[GivenPolicy]) -> bool:
        """The labels before the build decide only the order of the builds."""
        return any(
            selector_matches(given.policy.spec.pod_selector, workload.labels.values)
            for workload in self._workloads(target)
            for given in policies
        )

    def _workloads(self, target: Target) -> list[Workload]:
        return [found for each in self._written(target) for found in find_workloads(each, "")]

    def _written(self, target: Target) -> Iterator[Manifest]:
        for path in sorted(target.kustomization.resources):
            yield from self._manifests_in(path)

    def _read(self, path: Path) -> Sequence[Manifest]:
        if path in self._files:
            return self._files[path]
        return list(parsable_manifests(path.name, read_text(path) or ""))
