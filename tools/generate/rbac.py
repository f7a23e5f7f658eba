"""Prints docs/rbac.md: the permissions that the chart grants, read from its rendered roles."""

from collections import defaultdict
from typing import Final, NamedTuple

from tools.generate.chart_values import Values
from tools.generate.rendering import Rendered, render

_POLICIES: Final = {"registration": {"pods": {"policies": True}}}
_FEATURES: Final[dict[str, tuple[str, Values]]] = {
    "registration.pods.policies": ("", _POLICIES),
    "surge.enabled": (
        "registration.pods.policies",
        {"surge": {"enabled": True, "releaseReplicas": False}, **_POLICIES},
    ),
    "surge.releaseReplicas": (
        "surge.enabled",
        {"surge": {"enabled": True, "releaseReplicas": True}, **_POLICIES},
    ),
    "controller.nodeHealth.enabled": ("", {"controller": {"nodeHealth": {"enabled": True}}}),
    "controller.nodeHealth.deadline": (
        "controller.nodeHealth.enabled",
        {"controller": {"nodeHealth": {"enabled": True, "deadline": 3600}}},
    ),
    "controller.annotateHeldNodes": ("", {"controller": {"annotateHeldNodes": True}}),
    "reports.enabled": ("", {"reports": {"enabled": True}}),
}
"""Value → the feature that it builds on, and the values that turn it on."""
_HEADER: Final = """\
# RBAC permissions

<!-- Generated from the chart by `make kustomize`. Do not edit. -->

These are the permissions of a release named `usher`. With `topology: separate`, each component has
its own ServiceAccount. With the default `topology: sidecar`, the webhook, the controller and the
certificate agent share one. Disabling a feature removes the permissions that only it needs.
[Security](security.md#if-ushers-serviceaccount-is-compromised) describes the risks.
If a server lacks a permission,
[evictions can wait](troubleshooting.md#why-is-a-drain-stuck) until you grant it.

The certificate agent may patch exactly the webhook configurations of the release, so that list of
names also includes `usher-gate-closed` and `usher-gate-closed-namespaces` when they exist. A
`patch` that an admission policy limits has a ClusterRole of its own, with that policy's name.
"""
_ROLES: Final = {
    "usher": "Webhook",
    "usher-controller": "Controller",
    "usher-certs": "Certificate agent",
    "usher-reports": "Reports CronJob",
    "usher-test": "Helm test",
}
_LIMITED_ROLES: Final = {
    "usher-only-bundles": "usher-certs",
    "usher-deployments": "usher-controller",
    "usher-scaledobjects": "usher-controller",
    "usher-nodes": "usher-controller",
}
"""The page lists the grants of these roles under the component that has them."""
_RESOURCES_PER_ROW: Final = 9


class Grant(NamedTuple):
    """One verb on one resource."""

    role: str
    resource: str
    limit: str
    verb: str


def grants(chart: Rendered) -> set[Grant]:
    """Every grant of the chart's Roles and ClusterRoles."""
    found = set()
    for kind, scope in (("ClusterRole", []), ("Role", ["release namespace"])):
        for role in chart.all(kind):
            holder = _LIMITED_ROLES.get(role["metadata"]["name"], role["metadata"]["name"])
            for rule in role["rules"]:
                limit = ", ".join(scope + [f"`{name}`" for name in rule.get("resourceNames", ())])
                found |= {
                    Grant(holder, _resource(group, resource), limit, verb)
                    for group in rule["apiGroups"]
                    for resource in rule["resources"]
                    for verb in rule["verbs"]
                }
    return found


def _resource(group: str, resource: str) -> str:
    return f"`{resource}` ({group})" if group else f"`{resource}`"


def grants_by_feature() -> dict[str, set[Grant]]:
    """The default grants under "", and those that each feature adds."""
    separate = {"topology": "separate"}
    total = {"": grants(render(separate))}
    found = dict(total)
    for name, (base, values) in _FEATURES.items():
        total[name] = grants(render(separate | values))
        found[name] = total[name] - total[base]
    return found


def page(by_feature: dict[str, set[Grant]]) -> str:
    """The text of docs/rbac.md."""
    parts = [_HEADER]
    parts += [f"## {title}\n\n{_table(role, by_feature)}" for role, title in _ROLES.items()]
    parts.append("## ClusterRoles for users\n\nThe chart creates these but does not bind them.\n")
    offered = sorted({each.role for each in by_feature[""]} - _ROLES.keys())
    parts += [f"### {role}\n\n{_table(role, by_feature)}" for role in offered]
    return "\n".join(parts)


def _condition(feature: str) -> str:
    """Name the values that a grant needs, including the switch of the value's own group."""
    if not feature:
        return ""
    switch = f"{feature.rpartition('.')[0]}.enabled"
    if switch != feature and switch in _FEATURES:
        return f"with `{switch}` and `{feature}`"
    return f"with `{feature}`"


def _table(role: str, by_feature: dict[str, set[Grant]]) -> str:
    rows = defaultdict(list)
    for feature, granted in by_feature.items():
        for each in sorted(each for each in granted if each.role == role):
            limits = filter(None, (each.limit, _condition(feature)))
            rows[each.resource, "; ".join(limits)].append(each.verb)
    resources = defaultdict(list)
    for (resource, limit), verbs in rows.items():
        resources[", ".join(verbs), limit].append(resource)
    return "| Resources | Verbs | Only |\n|---|---|---|\n" + "".join(
        f"| {', '.join(names[start : start + _RESOURCES_PER_ROW])} | {verbs} | {limit} |\n"
        for (verbs, limit), names in resources.items()
        for start in range(0, len(names), _RESOURCES_PER_ROW)
    )


if __name__ == "__main__":
    print(page(grants_by_feature()), end="")
