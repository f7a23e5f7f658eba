"""Find the few of a case's policies and Namespaces that can matter to one workload."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from cli.cases.clusters import Stated
from cli.cases.deployments import Deployed
from cli.cases.policy_files import Definition, PolicyFiles
from cli.validation.repository.policies.labels import Labels
from cli.validation.repository.policies.matching import GivenPolicy, PolicySet, known_namespace
from cli.validation.repository.policies.workloads import Workload

_UNKNOWN_LABELS: Final = Labels({}, is_complete=False)


class PolicyIndex:
    """With it, the time that a case takes does not depend on the policies of other workloads."""

    def __init__(self, files: PolicyFiles) -> None:
        self.files = files
        self._positions = {_in_its_scope(each): at for at, each in enumerate(files.definitions)}
        self._policies = PolicySet(self._positions)
        self.kinds: defaultdict[str, set[str]] = defaultdict(set)
        """The kinds of the policies that have each name."""
        self._by_name: defaultdict[str, dict[str, list[int]]] = defaultdict(dict)
        """The positions of the policies that have each name, by namespace."""
        for given, position in self._positions.items():
            for name in files.definitions[position].names:
                self.kinds[name].add(given.manifest.name.kind)
                self._by_name[name].setdefault(given.namespace or "", []).append(position)
        self._namespaces: defaultdict[str, list[int]] = defaultdict(list)
        for position, namespace in enumerate(files.namespaces):
            self._namespaces[namespace.placed.name.name].append(position)
        self._warned_policies = _with_warnings(each.deployed for each in files.definitions)
        self._warned_namespaces = _with_warnings(files.namespaces)

    def files_for(
        self,
        deployed: Deployed,
        workloads: Sequence[Workload],
        names: Sequence[str],
        stated: Stated,
    ) -> PolicyFiles:
        """Return what may select ``workloads``, has one of the ``names``, or has a warning."""
        policies, namespaces = set(self._warned_policies), set(self._warned_namespaces)
        for workload in workloads:
            scope = "" if _may_take_namespace(deployed) else known_namespace(workload.namespace)
            policies.update(self._policies_for(workload._replace(namespace=scope), names))
            for name in (workload.namespace, stated.replacement_for(workload.namespace)):
                namespaces.update(self._namespaces.get(name, ()))
        return self.files._replace(
            definitions=[self.files.definitions[each] for each in sorted(policies)],
            namespaces=[self.files.namespaces[each] for each in sorted(namespaces)],
        )

    def _policies_for(self, workload: Workload, names: Sequence[str]) -> Iterator[int]:
        """Also yield the other versions of each policy, which may not select the workload."""
        wanted = set(names)
        for found in self._policies.matches(workload, _UNKNOWN_LABELS):
            wanted |= self.files.definitions[self._positions[found.given]].names
        for name in wanted:
            named = self._by_name.get(name, {})
            for scope in (workload.namespace, "") if workload.namespace else named:
                yield from named.get(scope, ())


def _in_its_scope(policy: Definition) -> GivenPolicy:
    """Return a copy whose namespace is "" unless the policy applies in only one."""
    given = policy.given
    if given.namespace is None:
        return replace(given)
    scope = "" if _may_take_namespace(policy.deployed) else known_namespace(given.namespace)
    return replace(given, namespace=scope)


def _may_take_namespace(found: Deployed) -> bool:
    """Whether a case may assume that a policy or a workload shares the other's namespace."""
    if found.written.name.namespace:
        return False
    is_moved = found.manifest.name.namespace or found.placement.namespace
    return found.target is None or not (found.target.deployers or is_moved)


def _with_warnings(objects: Iterable[Deployed]) -> list[int]:
    return [position for position, each in enumerate(objects) if each.warning]
