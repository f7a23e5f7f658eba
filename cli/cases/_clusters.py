"""Choose, among the deployed copies of a case's policies, those that a workload meets."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from cli.cases._deployments import Deployed
from cli.cases._policy_files import Definition, by_name


def may_meet(workload: Deployed, other: Deployed) -> bool:
    """Two overlays that have the file of either object in common are alternatives."""
    if workload.target is None or other.target is None:
        return True
    if workload.target == other.target:
        return workload.placement == other.placement
    has_other = other.path in workload.target.kustomization.resources
    return not (has_other or workload.path in other.target.kustomization.resources)


def possible_clusters(
    workload: Deployed, definitions: Sequence[Definition]
) -> Iterator[list[Definition]]:
    """Yield sets of policies, so that each overlay's version of a policy is in one of them."""
    versions = by_name([each for each in definitions if may_meet(workload, each.deployed)])
    for index in range(max(map(len, versions), default=1)):
        yield [each[index % len(each)] for each in versions]


def beside_inline_object(policy: Definition, workload: Deployed, namespace: str) -> Definition:
    """Move a policy to a workload's ``namespace`` if one of them is inline and neither has one.

    Nothing deploys an inline object, so it stands for one in the other's namespace. So does a file
    that no application deploys, if only Argo CD's destination gives the other a namespace.
    """
    objects = (policy.deployed, workload)
    is_inline = any(each.path is None for each in objects)
    is_deployed = all(each.target and each.target.deployers for each in objects)
    is_moved = any(each.manifest.name.namespace or each.placement.namespace for each in objects)
    is_loose = not (is_deployed or is_moved)
    has_namespace = any(each.written.name.namespace for each in objects)
    if not (is_inline or is_loose) or has_namespace or policy.given.namespace is None:
        return policy
    return policy._replace(given=replace(policy.given, namespace=namespace))
