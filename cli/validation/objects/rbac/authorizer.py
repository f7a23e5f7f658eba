"""A pure reimplementation of Kubernetes' RBAC authorizer.

Permissions are additive: no rule denies. Source: ``plugin/pkg/auth/authorizer/rbac``,
``pkg/registry/rbac/validation``, ``pkg/apis/rbac/v1`` and ``pkg/controller/clusterroleaggregation``
of Kubernetes 1.37.2.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Final

from cli.validation.objects.rbac.models import (
    AggregationRule,
    Binding,
    ClusterRole,
    PolicyRule,
    RbacObject,
    Role,
    RoleBinding,
    Subject,
)
from rules.model.facts import (
    EvictPermissionLookup,
    EvictPermissionResult,
    Facts,
    Lookup,
    LookupResult,
    Permission,
    evict_permission,
)
from rules.model.policies import Operator, selector_matches
from rules.model.request import User
from rules.rule_parts.callers import SUPERUSERS

_WILDCARD: Final = "*"
_CLUSTER_WIDE: Final = ""
"""The namespace key of permissions granted by a ClusterRoleBinding."""
_SERVICE_ACCOUNTS: Final = "system:serviceaccounts"
_UNAUTHENTICATED: Final = "system:unauthenticated"


def with_implied_groups(user: User) -> User:
    """Add the groups that authentication implies for the user's name.

    Source: ``pkg/endpoints/filters/impersonation`` and ``pkg/authentication/serviceaccount`` of
    k8s.io/apiserver. Unlike ``kubectl --as``, this adds a service account's groups even when groups
    are given, because a real service account always has them.
    """
    implied = [] if _UNAUTHENTICATED in user.groups else ["system:authenticated"]
    if user.name == "system:anonymous":
        implied = [_UNAUTHENTICATED]
    match user.name.split(":"):
        case ["system", "serviceaccount", namespace, _]:
            implied += [_SERVICE_ACCOUNTS, f"{_SERVICE_ACCOUNTS}:{namespace}"]
    return user._replace(groups=tuple(dict.fromkeys((*user.groups, *implied))))


class Authorizer:
    """Evaluates permissions against a set of uniquely named roles and bindings."""

    def __init__(self, objects: Iterable[RbacObject]) -> None:
        self._roles: dict[tuple[str, str], Role] = {}
        self._cluster_roles: dict[str, ClusterRole] = {}
        self._bindings: list[Binding] = []
        for item in objects:
            match item:
                case Role(metadata=meta):
                    self._roles[meta.namespace, meta.name] = item
                case ClusterRole(metadata=meta):
                    self._cluster_roles[meta.name] = item
                case _:
                    self._bindings.append(item)
        self._rules_by_user: dict[User, Mapping[str, list[PolicyRule]]] = {}

    def check_permissions(self, user: User, questions: Iterable[Lookup]) -> Facts:
        """Evaluate the permission checks that the guards need.

        Without a cluster, a target's name is assumed to belong to its UID.
        """
        answers: dict[Lookup, LookupResult] = {}
        for lookup in questions:
            if isinstance(lookup, Permission):
                answers[lookup] = self.permits(user, lookup)
            elif isinstance(lookup, EvictPermissionLookup):
                pod = lookup.target
                is_allowed = self.permits(user, evict_permission(pod.name, pod.namespace))
                answers[lookup] = EvictPermissionResult(pod.name, is_allowed)
        return Facts(answers)

    def permits(self, user: User, permission: Permission) -> bool:
        """Whether ``user`` has ``permission`` for any of the permission's resource names."""
        if SUPERUSERS in user.groups:
            return True
        granted = self._granted_rules(user)
        return any(
            _rule_allows(rule, permission)
            for namespace in {_CLUSTER_WIDE, permission.namespace}
            for rule in granted.get(namespace, ())
        )

    def binds_missing_role(self, binding: Binding, user: User) -> bool:
        """Whether ``binding`` applies to ``user``, but refers to a missing role."""
        return _binds_user(binding, user) and self._bound_role_rules(binding) is None

    def _granted_rules(self, user: User) -> Mapping[str, list[PolicyRule]]:
        """Return the RBAC rules that are bound to ``user``, by namespace."""
        granted = self._rules_by_user.get(user)
        if granted is None:
            granted = self._rules_by_user[user] = defaultdict(list)
            for binding in self._bindings:
                if _binds_user(binding, user):
                    granted[_binding_namespace(binding)] += self._bound_role_rules(binding) or ()
        return granted

    def _bound_role_rules(self, binding: Binding) -> Iterable[PolicyRule] | None:
        """Return the rules of the bound role, or None if the role is missing."""
        reference = binding.role_ref
        if reference.kind == "ClusterRole":
            cluster_role = self._cluster_roles.get(reference.name)
            return self._effective_rules(cluster_role) if cluster_role is not None else None
        role = self._roles.get((_binding_namespace(binding), reference.name))
        return role.rules if role is not None else None

    def _effective_rules(self, role: ClusterRole) -> Iterable[PolicyRule]:
        """Return a ClusterRole's own rules or, if it aggregates, those it selects transitively."""
        rules: list[PolicyRule] = []
        seen, pending = {role.metadata.name}, [role]
        while pending:
            current = pending.pop()
            if current.aggregation_rule is None:
                rules += current.rules
                continue
            for name, other in self._cluster_roles.items():
                if name not in seen and _aggregates_role(current.aggregation_rule, other):
                    seen.add(name)
                    pending.append(other)
        return rules


def _binding_namespace(binding: Binding) -> str:
    return binding.metadata.namespace if isinstance(binding, RoleBinding) else _CLUSTER_WIDE


def _binds_user(binding: Binding, user: User) -> bool:
    namespace = _binding_namespace(binding)
    return any(_user_matches_subject(user, subject, namespace) for subject in binding.subjects)


def _user_matches_subject(user: User, subject: Subject, namespace: str) -> bool:
    match subject.kind:
        case "User":
            return user.name == subject.name
        case "Group":
            return subject.name in user.groups
        case "ServiceAccount" if account_namespace := subject.namespace or namespace:
            return user.name == f"system:serviceaccount:{account_namespace}:{subject.name}"
        case _:
            return False


def _rule_allows(rule: PolicyRule, permission: Permission) -> bool:
    return (
        not {_WILDCARD, permission.verb}.isdisjoint(rule.verbs)
        and not {_WILDCARD, permission.group}.isdisjoint(rule.api_groups)
        and not _resource_patterns(permission).isdisjoint(rule.resources)
        and (not rule.resource_names or not set(permission.names).isdisjoint(rule.resource_names))
    )


def _resource_patterns(permission: Permission) -> set[str]:
    """Return the RBAC ``resources`` values that grant ``permission``. ``pods/*`` is never one."""
    if not permission.subresource:
        return {_WILDCARD, permission.resource}
    path = f"/{permission.subresource}"
    return {_WILDCARD, permission.resource + path, _WILDCARD + path}


def _aggregates_role(aggregation: AggregationRule, role: ClusterRole) -> bool:
    """Whether the aggregationRule selects ``role``. Selectors with unknown operators never do."""
    return any(
        selector_matches(selector, role.metadata.labels)
        for selector in aggregation.cluster_role_selectors
        if all(each.operator in tuple(Operator) for each in selector.match_expressions)
    )
