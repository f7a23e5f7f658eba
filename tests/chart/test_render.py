"""What Helm renders for each value of the chart, without a cluster."""

import json
import re
import subprocess
from base64 import b64encode
from collections.abc import Iterator
from functools import cache
from typing import Any, Final

import pytest

from cli.crd import definitions
from rules.evaluate import validates_deletion
from rules.model.api import RESPONDERS_ANNOTATION, Eviction, EvictionRequest, Pod
from rules.model.decode import KIND_SCHEMAS
from rules.rule_parts.callers import COLLECTORS
from tests.chart.matrix import MATRIX
from tests.chart.parameters import parsed
from tests.chart.queries import problems
from tests.examples.shell import page
from tools.generate import rbac
from tools.generate.chart_values import CHART, DEFAULTS, Values, leaves
from tools.generate.rendering import (
    GATE_SECRET,
    HELM_SECONDS,
    NAMESPACE,
    RELEASE,
    Object,
    Rendered,
    complete,
    containers,
    helm_path,
    pod_specs,
    render,
    with_gate_secret,
)
from webhook.gate.lookup_queue import lookup_seconds
from webhook.review import resource_plural

pytestmark = pytest.mark.e2e

_CLUSTER_WIDE: Final = ("ClusterRole", "CustomResource", "FlowSchema", "Mutating", "Validating")
"""The name prefixes of cluster-scoped kinds."""
_CONFIGURATIONS: Final = ("ValidatingWebhookConfiguration", "MutatingWebhookConfiguration")


@cache
def rendered(case: str) -> Rendered:
    """A case of the matrix."""
    return render(MATRIX[case])


def _flags(objects: list[Object], name: str) -> list[str]:
    (found,) = (each for each in containers(objects) if each["name"] == name)
    return [str(argument) for argument in found["args"]]


def _walk(found: Any) -> Iterator[tuple[str, Any]]:
    """Every field of a document, at any depth."""
    if isinstance(found, dict):
        for name, value in found.items():
            yield name, value
            yield from _walk(value)
    elif isinstance(found, list):
        for value in found:
            yield from _walk(value)


# --- all cases ------------------------------------------------------------------------------------


@pytest.mark.parametrize("case", MATRIX)
def test_helm_3_and_helm_4_render_the_same_objects(case: str) -> None:
    # The two versions order unknown kinds differently.
    assert by_name(render(MATRIX[case], program="helm-3")) == by_name(rendered(case))


def by_name(found: Rendered) -> dict[tuple[str, str], Object]:
    """Objects by kind and name, which are unique within the chart."""
    named = {(each["kind"], each["metadata"]["name"]): each for each in found.objects}
    assert len(named) == len(found.objects)
    return named


def test_lint_finds_nothing() -> None:
    for program in ("helm", "helm-3"):
        command = [helm_path(program), "lint", "--strict", str(CHART)]
        done = subprocess.run(
            command, capture_output=True, text=True, check=False, timeout=HELM_SECONDS
        )
        assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("case", MATRIX)
@pytest.mark.exhaustive  # one rendering for each value; it checks the matrix
def test_every_value_in_the_test_matrix_changes_the_output(case: str) -> None:
    whole = rendered(case)
    idle = []
    for path, _ in leaves(MATRIX[case]):
        less = json.loads(json.dumps(MATRIX[case]))
        at = less
        for name in path[:-1]:
            at = at[name]
        del at[path[-1]]
        other = render(less)
        # If rendering fails without the value, the value has an effect too.
        if other.code == 0 and other.objects == whole.objects:
            idle.append(".".join(path))
    assert idle == []


@pytest.mark.parametrize("case", MATRIX)
def test_no_certificate_and_no_secret_is_rendered(case: str) -> None:
    objects = rendered(case).objects
    secrets = [each["metadata"]["name"] for each in rendered(case).all("Secret")]
    values = MATRIX[case]
    needs_secret = "source" in values.get("certificates", {}) or "url" in values.get("webhook", {})
    assert secrets == (["usher-gate"] if case == "gate-secret" or needs_secret else [])
    given = MATRIX[case].get("certificates", {}).get("existingSecret", {}).get("caBundle")
    bundles = {value for each in objects for name, value in _walk(each) if name == "caBundle"}
    assert bundles == ({b64encode(given.encode()).decode()} if given else set())
    assert "BEGIN " not in rendered(case).text


@pytest.mark.parametrize("case", MATRIX)
def test_only_helm_hooks_are_the_helm_test_pods(case: str) -> None:
    hooks = [
        (each["kind"], each["metadata"]["annotations"]["helm.sh/hook"])
        for each in rendered(case).objects
        if "helm.sh/hook" in each["metadata"].get("annotations", {})
    ]
    assert set(hooks) == {("Pod", "test")}


@pytest.mark.parametrize(
    ("values", "account"),
    [
        ({}, "usher-test"),
        ({"topology": "separate"}, "usher-test"),
        ({"controller": {"enabled": False}, "gate": "off"}, None),
        ({"controller": {"extraArgs": ["--no-leader-elect"]}}, None),
    ],
)
def test_helm_test_waits_for_a_leader_if_the_controller_uses_a_lease(values, account) -> None:
    specs = pod_specs(render(values).all("Pod"))
    waiting = [each for each in specs if each["containers"][0]["args"][0] == "leader"]
    assert [each["serviceAccountName"] for each in waiting] == ([account] if account else [])


_OWN_AFFINITY = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []}}


@pytest.mark.parametrize("affinity", [{}, _OWN_AFFINITY])
def test_pods_of_each_deployment_prefer_separate_nodes(affinity: Values) -> None:
    for each in render({"topology": "separate", "affinity": affinity}).all("Deployment"):
        found = dict(each["spec"]["template"]["spec"]["affinity"])
        (preferred,) = found.pop("podAntiAffinity")[
            "preferredDuringSchedulingIgnoredDuringExecution"
        ]
        term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": each["spec"]["selector"]}
        assert (preferred["podAffinityTerm"], found) == (term, affinity)


@pytest.mark.parametrize(
    "values", [{"affinity": {"podAntiAffinity": {}}}, {"topologySpreadConstraints": []}]
)
def test_users_own_choice_of_spreading_is_kept(values: Values) -> None:
    (spec,) = pod_specs(render(values).all("Deployment"))
    assert spec.get("affinity") == values.get("affinity")


@pytest.mark.parametrize("case", MATRIX)
def test_no_rbac_rule_has_a_wildcard(case: str) -> None:
    rules = [
        (role["metadata"]["name"], rule)
        for role in (*rendered(case).all("ClusterRole"), *rendered(case).all("Role"))
        for rule in role["rules"]
    ]
    for name, rule in rules:
        values = [value for field in ("apiGroups", "resources", "verbs") for value in rule[field]]
        assert not [value for value in values if "*" in value], name
        assert rule.get("resourceNames") != [], name
        if "secrets" in rule["resources"] and rule["verbs"] != ["create"]:
            assert len(rule["resourceNames"]) == 1, name


@pytest.mark.parametrize("case", MATRIX)
def test_every_container_has_resource_limits_probes_and_a_security_context(case: str) -> None:
    objects = rendered(case).objects
    deployment = pod_specs(rendered(case).all("Deployment"))
    for each in containers(objects):
        assert each["resources"]["requests"].keys() == {"cpu", "memory"}
        assert each["resources"]["limits"].keys() == {"memory"}
        security = each["securityContext"]
        assert security["allowPrivilegeEscalation"] is False
        assert security["readOnlyRootFilesystem"] is True
        assert security["capabilities"] == {"drop": ["ALL", "NET_RAW"]}
    for spec in pod_specs(objects):
        assert spec["securityContext"]["runAsNonRoot"] is True
        assert spec["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
        assert spec["enableServiceLinks"] is False
    for spec in deployment:
        mine = (*spec.get("initContainers", ()), *spec["containers"])
        for each in mine:
            # A sidecar container never exits, because its program is supervised inside it.
            is_beside = len(mine) > 1 and each["name"] != "webhook"
            assert (each["args"][0] == "supervise") == is_beside
            # A pod cannot serve without a certificate, but it can without a controller.
            assert _can_fail(each, "startupProbe") == (not is_beside or each["name"] == "certs")
            assert _can_fail(each, "livenessProbe") != is_beside
            assert _can_fail(each, "readinessProbe") != is_beside
            # Only the webhook decides readiness. Leadership and the stored certificates do not.
            path = each.get("readinessProbe", {}).get("httpGet", {}).get("path")
            assert (path == "/readyz") == (each["name"] == "webhook")


def _can_fail(container: Object, probe: str) -> bool:
    return probe in container and container[probe].get("failureThreshold") != 2**31 - 1


@pytest.mark.parametrize("case", MATRIX)
def test_cli_accepts_every_container_argument(case: str) -> None:
    for each in containers(rendered(case).objects):
        arguments = [str(argument) for argument in each["args"]]
        parsed(arguments)  # raises on an unknown flag or an invalid value


@pytest.mark.parametrize("case", MATRIX)
def test_referenced_ports_and_volumes_exist(case: str) -> None:
    """Ports of probes, Services and NetworkPolicies; volumes of mounts."""
    deployments = rendered(case).all("Deployment")
    for spec in pod_specs(deployments):
        mine = [*spec.get("initContainers", ()), *spec["containers"]]
        ports = [port for each in mine for port in each["ports"]]
        for field in ("name", "containerPort"):
            assert len({port[field] for port in ports}) == len(ports)
        assert all(len(port["name"]) <= 15 for port in ports)
        volumes = {volume["name"] for volume in spec.get("volumes", ())}
        for each in mine:
            own = {port["name"] for port in each["ports"]}
            probes = [probe for name, probe in each.items() if name.endswith("Probe")]
            # A name is looked up in the probe's own container, but a number reaches the whole pod.
            numbers = {port["containerPort"] for port in ports}
            assert {probe["httpGet"]["port"] for probe in probes} <= own | numbers
            assert {mount["name"] for mount in each.get("volumeMounts", ())} <= volumes
    for service in rendered(case).all("Service"):
        found = _ports(deployments, service["spec"]["selector"])
        assert {port["targetPort"] for port in service["spec"]["ports"]} <= found
    for policy in _ingress_policies(rendered(case)):
        allowed = {port["port"] for rule in policy["spec"]["ingress"] for port in rule["ports"]}
        found = _ports(deployments, policy["spec"]["podSelector"]["matchLabels"])
        assert allowed == {"https", *(port for port in found if isinstance(port, int))}


def _ingress_policies(found: Rendered) -> list[Object]:
    return [each for each in found.all("NetworkPolicy") if "Ingress" in each["spec"]["policyTypes"]]


def _ports(deployments: list[Object], selector: dict[str, str]) -> set[int | str]:
    """Names and numbers of the ports of the pods that ``selector`` finds.

    Names of sidecars' ports are left out: Kubernetes does not know them before 1.33.
    """
    found = [each for each in deployments if selector.items() <= _labels(each).items()]
    named = [port for each in found for c in _main(each) for port in c["ports"]]
    every = [port for c in containers(found) for port in c["ports"]]
    return {port["name"] for port in named} | {port["containerPort"] for port in every}


def _main(deployment: Object) -> list[Object]:
    return list(deployment["spec"]["template"]["spec"]["containers"])


def _labels(deployment: Object) -> dict[str, str]:
    """Those of its pods."""
    return dict(deployment["spec"]["template"]["metadata"]["labels"])


@pytest.mark.parametrize("case", MATRIX)
def test_selectors_find_the_pods_of_one_deployment_or_of_all(case: str) -> None:
    found = rendered(case)
    deployments = found.all("Deployment")
    every = [_labels(each) for each in deployments]
    for each in deployments:
        own = each["spec"]["selector"]["matchLabels"]
        assert [labels for labels in every if own.items() <= labels.items()] == [_labels(each)]
        for spread in each["spec"]["template"]["spec"].get("topologySpreadConstraints", ()):
            assert spread["labelSelector"]["matchLabels"] == own
    selectors = [each["spec"]["selector"]["matchLabels"] for each in deployments]
    for each in found.all("PodDisruptionBudget"):
        assert each["spec"]["selector"]["matchLabels"] in selectors
    assert found.one("Service", _name(case))["spec"]["selector"] in selectors
    common = [
        *(e["spec"]["selector"] for e in found.all("Service") if e["spec"].get("clusterIP")),
        *(e["spec"]["podSelector"]["matchLabels"] for e in _ingress_policies(found)),
        *(e["spec"]["selector"]["matchLabels"] for e in found.all("PodMonitor")),
    ]
    for selector in common:
        assert all(selector.items() <= labels.items() for labels in every)
    for test in (each["metadata"]["labels"] for each in found.all("Pod")):
        assert not any(selector.items() <= test.items() for selector in (*selectors, *common))


def _name(case: str) -> str:
    return str(MATRIX[case].get("fullnameOverride", RELEASE))


@pytest.mark.parametrize("case", MATRIX)
def test_pdb_is_rendered_only_for_deployments_with_several_replicas(case: str) -> None:
    found = rendered(case)
    several = {
        each["metadata"]["name"]
        for each in found.all("Deployment")
        if each["spec"].get("replicas", 2) > 1 and case != "no-budget"
    }
    assert {each["metadata"]["name"] for each in found.all("PodDisruptionBudget")} == several


@pytest.mark.parametrize("case", MATRIX)
def test_objects_are_labelled_and_in_the_release_s_namespace(case: str) -> None:
    for each in rendered(case).objects:
        if each["metadata"]["name"] in (f"{RELEASE}-one", "two"):
            continue  # the user's extra objects are not changed
        assert each["metadata"]["labels"]["app.kubernetes.io/managed-by"] == "Helm"
        assert each["metadata"]["labels"]["app.kubernetes.io/part-of"] == "usher"
        is_cluster_wide = each["kind"].startswith(_CLUSTER_WIDE)
        assert each["metadata"].get("namespace") == (None if is_cluster_wide else NAMESPACE)


@pytest.mark.parametrize("case", MATRIX)
def test_pod_webhooks_exclude_system_and_usher_namespaces(case: str) -> None:
    for kind in _CONFIGURATIONS:
        for configuration in rendered(case).all(kind):
            for webhook in configuration["webhooks"]:
                if not webhook["name"].startswith("pods."):
                    continue
                spared = {
                    "key": "kubernetes.io/metadata.name",
                    "operator": "NotIn",
                    "values": ["kube-system", "kube-node-lease", NAMESPACE],
                }
                assert spared in webhook["namespaceSelector"]["matchExpressions"]


# --- single values --------------------------------------------------------------------------------


def test_crds_match_those_generated_by_the_code() -> None:
    found = {each["metadata"]["name"]: each for each in rendered("crd").all(_DEFINITION)}
    assert found.keys() == {each["metadata"]["name"] for each in definitions()}
    for each in definitions():
        assert found[each["metadata"]["name"]]["spec"] == json.loads(json.dumps(each["spec"]))


_DEFINITION: Final = "CustomResourceDefinition"


def test_native_mode_renders_only_ushers_own_crds() -> None:
    names = {each["metadata"]["name"] for each in rendered("native").all(_DEFINITION)}
    plurals = ("responderpolicies", "clusterresponderpolicies", "evictionholds")
    assert names == {f"{plural}.usher.dev" for plural in plurals}


@pytest.mark.parametrize(("case", "policy"), [("defaults", "keep"), ("crd", None)])
def test_crds_are_kept_on_uninstall_by_default(case: str, policy: str | None) -> None:
    for each in rendered(case).all(_DEFINITION):
        annotations = each["metadata"].get("annotations", {})
        assert annotations.get("helm.sh/resource-policy") == policy
        argo = annotations.get("argocd.argoproj.io/sync-options")
        assert argo == ("Prune=false,Delete=false" if policy else None)


def test_audit_sets_all_guards_to_audit_and_all_webhooks_to_fail_open() -> None:
    for case in ("audit", "pods", "registration", "fail-closed"):
        found = render({**MATRIX[case], "audit": True})
        enforced = [each for each in _flags(found.objects, "webhook") if "--enforce" in each]
        assert len(enforced) == len(DEFAULTS["enforce"])
        assert {each.rpartition("=")[2] for each in enforced} == {"audit"}
        policies = {
            webhook["failurePolicy"]
            for kind in _CONFIGURATIONS
            for configuration in found.all(kind)
            for webhook in configuration["webhooks"]
        }
        assert policies == {"Ignore"}


def test_disabled_guard_stays_off_in_audit_mode() -> None:
    found = render({"audit": True, "enforce": {"target-truth": "off"}})
    assert "--enforce=target-truth=off" in _flags(found.objects, "webhook")


def _webhooks(found: Rendered) -> dict[str, Object]:
    """Every webhook, by name."""
    return {
        webhook["name"]: webhook
        for kind in _CONFIGURATIONS
        for configuration in found.all(kind)
        for webhook in configuration["webhooks"]
    }


def _conditions(webhook: Object) -> dict[str, str]:
    """Its match conditions: name → expression."""
    return {each["name"]: each["expression"] for each in webhook.get("matchConditions", ())}


def test_only_the_main_validating_webhook_fails_closed_by_default() -> None:
    found = _webhooks(rendered("defaults"))
    assert {name: each["failurePolicy"] for name, each in found.items()} == {
        "validate.usher.dev": "Fail",
        "withdrawals.validate.usher.dev": "Ignore",
        "policies.validate.usher.dev": "Ignore",
        "pods.validate.usher.dev": "Ignore",
        "gate.usher.dev": "Ignore",
        "start.gate.usher.dev": "Ignore",
        "retry.gate.usher.dev": "Ignore",
        "mutate.usher.dev": "Ignore",
        "pod-updates.mutate.usher.dev": "Ignore",
    }
    assert found["validate.usher.dev"]["timeoutSeconds"] == 5
    other = _webhooks(render({"registration": {"withdrawals": {"failurePolicy": "Fail"}}}))
    assert other["withdrawals.validate.usher.dev"]["failurePolicy"] == "Fail"


def test_webhook_recognizes_the_controllers_service_account() -> None:
    user = f"system:serviceaccount:{NAMESPACE}:{RELEASE}"
    objects = rendered("defaults").objects
    assert f"--controllers={user}" in _flags(objects, "webhook")
    for name, webhook in _webhooks(rendered("defaults")).items():
        is_reviewed = name.startswith(("pods.", "pod-updates.")) or name.endswith("gate.usher.dev")
        wanted = None if is_reviewed else f'request.userInfo.username != "{user}"'
        assert _conditions(webhook).get("not-by-usher-controller") == wanted
    closed = _webhooks(rendered("fail-closed"))["closed.gate.usher.dev"]
    assert "not-by-usher-controller" in _conditions(closed)


def test_disabled_controller_gets_no_exemption_from_the_webhook() -> None:
    objects = rendered("no-controller").objects
    assert not [flag for flag in _flags(objects, "webhook") if flag.startswith("--controllers")]
    for webhook in _webhooks(rendered("no-controller")).values():
        assert "not-by-usher-controller" not in _conditions(webhook)


def test_match_conditions_exempt_the_same_garbage_collectors_as_the_guards() -> None:
    found = _webhooks(rendered("defaults"))
    for name in ("validate.usher.dev", "withdrawals.validate.usher.dev"):
        expression = _conditions(found[name])["not-by-collectors"]
        assert set(re.findall(r'"(system:[^"]+)"', expression)) == COLLECTORS


def test_deletions_are_registered_only_for_kinds_that_validate_them() -> None:
    asked = {
        (name, resource)
        for name, webhook in _webhooks(rendered("defaults")).items()
        for rule in webhook["rules"]
        if "DELETE" in rule["operations"]
        for resource in rule["resources"]
    }
    assert asked == {
        ("validate.usher.dev", "evictions"),
        ("withdrawals.validate.usher.dev", "evictionrequests"),
    }
    judged = {shape.model for shape in KIND_SCHEMAS.values() if validates_deletion(shape.model)}
    assert judged == {Eviction, EvictionRequest}


def test_status_subresources_are_registered_only_for_update() -> None:
    for webhook in _webhooks(rendered("pods")).values():
        for rule in webhook["rules"]:
            if any(resource.endswith("/status") for resource in rule["resources"]):
                assert rule["operations"] == ["UPDATE"]


def test_webhook_is_registered_for_every_kind_that_can_declare_responders() -> None:
    webhook = _webhooks(rendered("defaults"))["pods.validate.usher.dev"]
    registered = {
        (group, version, resource)
        for rule in webhook["rules"]
        for group in rule["apiGroups"]
        for version in rule["apiVersions"]
        for resource in rule["resources"]
    }
    assert registered == {("", "v1", "pods/status")} | {
        (group, version, resource_plural(kind))
        for (group, version, kind), shape in KIND_SCHEMAS.items()
        if shape.model is Pod
    }
    assert f'"{RESPONDERS_ANNOTATION}"' in _conditions(webhook)["declares-responders"]


def test_gate_is_registered_for_evictions_without_dry_run_side_effects() -> None:
    webhook = _webhooks(rendered("defaults"))["start.gate.usher.dev"]
    (rule,) = webhook["rules"]
    assert (rule["operations"], rule["resources"]) == (["CREATE"], ["pods/eviction"])
    assert (webhook["sideEffects"], webhook["timeoutSeconds"]) == ("NoneOnDryRun", 10)
    (spared,) = webhook["namespaceSelector"]["matchExpressions"]
    assert spared["values"] == ["kube-system", "kube-node-lease", NAMESPACE]
    assert "--gate=hold" in _flags(rendered("defaults").objects, "webhook")


@pytest.mark.parametrize(
    ("values", "path"),
    [
        ({}, None),
        ({"registration": {"gate": {"secret": "a" * 32}}}, f"/gate/{'a' * 32}"),
        ({"certificates": {"source": "cert-manager"}}, f"/gate/{GATE_SECRET}"),
    ],
)
def test_certificate_agent_writes_the_gates_url_path_only_if_the_chart_leaves_it_out(values, path):
    found = render(values)
    gate = found.one("MutatingWebhookConfiguration", "usher-gate")
    assert gate["webhooks"][0]["clientConfig"]["service"].get("path") == path
    is_asked = gate["metadata"]["annotations"]["usher.dev/inject-gate-secret"] == "true"
    is_read = "--gate-secret-file=/certs/gate-secret" in _flags(found.objects, "webhook")
    assert is_asked == is_read == (path is None)


@pytest.mark.parametrize("case", ["defaults", "gate", "gate-secret", "fail-closed"])
def test_validating_gate_webhooks_never_have_the_secret(case):
    for configuration in rendered(case).all("ValidatingWebhookConfiguration"):
        (webhook,) = configuration["webhooks"]
        if "gate" in webhook["name"]:
            assert webhook["clientConfig"]["service"]["path"] == "/gate"
            skips_admitted = "usher.dev/admitted" in str(webhook.get("objectSelector"))
            assert skips_admitted == (webhook["failurePolicy"] == "Ignore")


@pytest.mark.parametrize("text", ["90", "1m30s", "1.5m", "+90000ms", "9e1", "0d0h90s"])
def test_durations_have_the_syntax_of_the_flags(text):
    values = {"webhook": {"drainSeconds": text}}
    assert "Seconds is 90" in render({**values, "terminationGracePeriodSeconds": 90}).errors
    found = render({**values, "terminationGracePeriodSeconds": 91})
    assert parsed(_flags(found.objects, "webhook"))[1]["drain_seconds"].total_seconds() == 90


@pytest.mark.parametrize("is_enabled", [False, True])
def test_wait_probes_open_the_network_policy_to_pods_only(is_enabled):
    found = render({"controller": {"waitProbes": is_enabled}, "networkPolicy": {"enabled": True}})
    _api, _dns, _dns_pods, *more = found.one("NetworkPolicy", RELEASE)["spec"]["egress"]
    to_pods = {"to": [{"namespaceSelector": {}}], "ports": [{"protocol": "TCP"}]}
    assert more == ([to_pods] if is_enabled else [])
    for name in ("webhook", "controller"):
        assert parsed(_flags(found.objects, name))[1]["wait_probes"] is is_enabled


def test_the_default_installation_requests_at_most_300m_and_576_mib():
    deployment = rendered("defaults").one("Deployment")
    requests = [each["resources"]["requests"] for each in containers([deployment])]
    replicas = deployment["spec"]["replicas"]
    assert replicas * sum(int(each["cpu"].removesuffix("m")) for each in requests) <= 300
    assert replicas * sum(int(each["memory"].removesuffix("Mi")) for each in requests) <= 576


def test_audit_sets_the_gate_to_warn() -> None:
    assert "--gate=warn" in _flags(rendered("audit").objects, "webhook")
    off = render({"audit": True, "gate": "off"})
    assert "--gate=off" in _flags(off.objects, "webhook")


def test_disabled_gate_has_no_webhook() -> None:
    found = rendered("no-gate")
    assert "gate.usher.dev" not in _webhooks(found)
    assert "--validating=usher-gate" not in _flags(found.objects, "certs")
    assert "--validating=usher-gate" in _flags(rendered("defaults").objects, "certs")


def test_gate_in_warn_mode_has_no_permission_to_write_requests() -> None:
    rules = render({"gate": "warn", "controller": {"enabled": False}}).one("ClusterRole", RELEASE)
    written = {
        resource
        for rule in rules["rules"]
        if {"create", "patch"} & set(rule["verbs"])
        for resource in rule["resources"]
    }
    assert "evictionrequests" not in written


def test_pod_mutation_webhook_is_registered_only_with_policies_enabled() -> None:
    assert "pods.mutate.usher.dev" not in _webhooks(rendered("defaults"))
    every = _webhooks(rendered("policies"))["pods.mutate.usher.dev"]
    assert "declares-responders" not in _conditions(every)


def test_finished_objects_have_a_ttl_by_default() -> None:
    flags = _flags(rendered("defaults").objects, "controller")
    assert {"--request-ttl=86400", "--orphan-ttl=3600"} <= set(flags)
    kept = render({"controller": {"requestTTL": 0, "orphanTTL": 0}})
    assert {"--request-ttl=0", "--orphan-ttl=0"} <= set(_flags(kept.objects, "controller"))


def test_webhook_url_host_is_added_to_the_certificate() -> None:
    flags = _flags(rendered("url").objects, "certs")
    assert [flag for flag in flags if flag.startswith("--name")] == [
        "--name=192.0.2.1",
        "--name=usher.internal",
        "--name=usher.example.com",
    ]
    webhook = _webhooks(rendered("url"))["validate.usher.dev"]
    assert webhook["clientConfig"] == {"url": "https://usher.example.com:8443/hooks/validate"}


@pytest.mark.parametrize(("wait", "seconds"), [("2m", 120), ("90s", 90), ("1h", 3600)])
def test_agents_startup_probe_outlasts_the_wait_for_a_new_ca(wait: str, seconds: int) -> None:
    objects = render({"certificates": {"own": {"wait": wait}}}).objects
    (agent_container,) = (each for each in containers(objects) if each["name"] == "certs")
    probe = agent_container["startupProbe"]
    assert probe["failureThreshold"] * probe["periodSeconds"] == seconds + 180


def test_cert_manager_certificate_has_the_names_and_injects_the_ca() -> None:
    spec = rendered("cert-manager").one("Certificate", RELEASE)["spec"]
    assert f"{RELEASE}.{NAMESPACE}.svc" in spec["dnsNames"]
    assert "usher.internal" in spec["dnsNames"]
    assert spec["ipAddresses"] == ["192.0.2.1"]
    for kind in _CONFIGURATIONS:
        for configuration in rendered("cert-manager").all(kind):
            annotations = configuration["metadata"]["annotations"]
            assert annotations["cert-manager.io/inject-ca-from"] == f"{NAMESPACE}/{RELEASE}"


def test_custom_issuer_is_referenced_and_no_issuer_is_rendered() -> None:
    found = rendered("cert-manager-issuer")
    assert found.all("Issuer") == []
    assert found.one("Certificate")["spec"]["issuerRef"] == {
        "kind": "ClusterIssuer",
        "name": "acme",
    }


# --- rights ---------------------------------------------------------------------------------------


def _rights(found: Rendered) -> set[tuple[str, str, str]]:
    """What the service account of Usher may do, as (verb, resource, group)."""
    own = {each["roleRef"]["name"] for each in found.objects if "roleRef" in each}
    own.discard(f"{RELEASE}-test")
    return {
        _PROBE if _is_probe(rule) else (verb, resource, group)
        for role in (*found.all("ClusterRole"), *found.all("Role"))
        if role["metadata"]["name"] in own
        for rule in role["rules"]
        for verb in rule["verbs"]
        for resource in _resources(rule)
        for group in rule["apiGroups"]
    }


def _resources(rule: Object) -> list[str]:
    """Tell the chart's own roles and policies from other objects of their kinds."""
    is_own = f"{RELEASE}-only-bundles" in rule.get("resourceNames", ())
    return [f"own {each}" if is_own else each for each in rule["resources"]]


def _is_probe(rule: Object) -> bool:
    """Whether a rule allows only the dry run that tests the gate, and no other eviction."""
    return (rule["resources"], rule.get("resourceNames")) == (["pods/eviction"], ["usher-probe"])


_PROBE: Final = ("create", "pods/eviction of usher-probe", "")
_SERVICES: Final = {("list", "services", ""), ("list", "endpointslices", "discovery.k8s.io")}
_POLICIES: Final = {
    ("list", "responderpolicies", "usher.dev"),
    ("list", "clusterresponderpolicies", "usher.dev"),
}
_BUNDLES: Final = {
    ("get", "validatingwebhookconfigurations", "admissionregistration.k8s.io"),
    ("watch", "validatingwebhookconfigurations", "admissionregistration.k8s.io"),
    ("patch", "validatingwebhookconfigurations", "admissionregistration.k8s.io"),
    ("get", "mutatingwebhookconfigurations", "admissionregistration.k8s.io"),
    ("watch", "mutatingwebhookconfigurations", "admissionregistration.k8s.io"),
    ("patch", "mutatingwebhookconfigurations", "admissionregistration.k8s.io"),
}
_SECRETS: Final = {(verb, "secrets", "") for verb in ("create", "get", "watch", "update")}
_LEASES: Final = {(verb, "leases", "coordination.k8s.io") for verb in ("create", "get", "update")}
_NODES: Final = {(verb, "nodes", "") for verb in ("get", "list", "watch")}
_SURGE: Final = {
    ("get", "deployments", "apps"),
    ("patch", "deployments", "apps"),
    ("get", "replicasets", "apps"),
    ("update", "deployments/scale", "apps"),
    ("patch", "pods/status", ""),
    ("create", "configmaps", ""),
    ("update", "configmaps", ""),
}
_OUTAGE_POLICIES: Final = {
    ("get", "validatingadmissionpolicies", "admissionregistration.k8s.io"),
    ("get", "validatingadmissionpolicybindings", "admissionregistration.k8s.io"),
}
_AUTOSCALERS: Final = {
    (verb, "horizontalpodautoscalers", "autoscaling") for verb in ("list", "update")
} | {(verb, "scaledobjects", "keda.sh") for verb in ("get", "patch")}
_ROLE: Final = ("get", "clusterroles", "rbac.authorization.k8s.io")
"""Granted with ``standDown``, which also allows creating and deleting one EvictionRequest."""
_ASKING: Final = {(verb, "evictionrequests", "lifecycle.k8s.io") for verb in ("create", "patch")}


@pytest.mark.parametrize(
    ("values", "more", "less"),
    [
        pytest.param({"mode": "crd"}, set(), set(), id="nothing"),
        pytest.param(
            {"controller": {"evictor": False}},
            set(),
            {("create", "pods/eviction", "")},
            id="evictor",
        ),
        pytest.param(
            {
                "controller": {"events": "none", "standDown": False},
                "gate": "off",
                "registration": {"pods": {"enabled": False}},
            },
            set(),
            {
                ("create", "evictionrequests", "lifecycle.k8s.io"),
                _ROLE,
                _PROBE,
            },
            id="events",
        ),
        pytest.param(
            {"controller": {"standDown": False}},
            set(),
            {_ROLE},
            id="stand-down",
        ),
        pytest.param(
            {"controller": {"requestTTL": 0, "standDown": False}},
            set(),
            {("delete", "evictionrequests", "lifecycle.k8s.io"), _ROLE},
            id="request-ttl",
        ),
        pytest.param(
            {"controller": {"orphanTTL": "0s"}},
            set(),
            set(),  # changing an Eviction's owners needs the same permission
            id="orphan-ttl",
        ),
        pytest.param(
            {"controller": {"nodeHealth": {"enabled": True}}},
            _NODES | _ASKING,
            set(),
            id="node-health",
        ),
        pytest.param(
            {"controller": {"nodeHealth": {"enabled": True, "deadline": 3600}}},
            _NODES | _ASKING | {("delete", "pods", "")},
            set(),
            id="node-health-deadline",
        ),
        pytest.param(
            {"controller": {"nodeHealth": {"enabled": True, "dryRun": True, "deadline": 3600}}},
            _NODES,
            set(),
            id="node-health-deadline-dry-run",
        ),
        pytest.param(
            {"controller": {"nodeHealth": {"enabled": True, "dryRun": True}}},
            _NODES,
            set(),
            id="node-health-dry-run",
        ),
        pytest.param(
            {"surge": {"enabled": True, "pods": ""}},
            _SURGE | _AUTOSCALERS,
            set(),
            id="surge",
        ),
        pytest.param(
            {
                "surge": {"enabled": True, "autoscalers": False},
                "registration": {"pods": {"policies": True}},
                "mode": "native",
            },
            _SURGE | {("get", "namespaces", "")},  # the coverage policy needs create and patch too
            {("get", "clusterresponderpolicies", "usher.dev")},
            id="surge-with-its-policy",
        ),
        pytest.param({"registration": {"pods": {"enabled": False}}}, set(), set(), id="pods"),
        pytest.param(
            {"registration": {"pods": {"policies": True}}},
            {("get", "namespaces", ""), ("get", "evictions", "lifecycle.k8s.io")},
            set(),
            id="policies",
        ),
        pytest.param(
            {"mode": "native", "registration": {"pods": {"policies": True}}},
            {("get", "namespaces", "")},
            set(),
            id="policies-native",
        ),
        pytest.param(
            {
                "enforce": {
                    "requester-identity": "off",
                    "eviction-right": "off",
                    "responder-identity": "off",
                }
            },
            set(),
            {("create", "subjectaccessreviews", "authorization.k8s.io")},
            id="identity",
        ),
        pytest.param(
            {
                "enforce": {
                    "target-truth": "off",
                    "target-pair": "off",
                    "target-exists": "off",
                    "eviction-right": "off",
                },
                "webhook": {"mutations": ["trim-requesters"]},
            },
            set(),
            set(),  # the controller gets and lists them, too
            id="truth",
        ),
        pytest.param(
            {"certificates": {"source": "cert-manager"}},
            set(),
            _BUNDLES | _SECRETS | _SERVICES | _OUTAGE_POLICIES | {_PROBE},
            id="cm",
        ),
        pytest.param(
            {"registration": {"mutating": {"enabled": False}}},
            set(),
            set(),  # the gate is a mutating webhook too
            id="nothing-mutates",
        ),
    ],
)
def test_rbac_permissions_follow_the_enabled_features(
    values: Values, more: set[tuple[str, str, str]], less: set[tuple[str, str, str]]
) -> None:
    usual = _rights(rendered("defaults"))
    assert less <= usual
    assert _rights(render(values)) == (usual | more) - less


def test_only_the_guards_permissions_remain_without_controller_and_gate() -> None:
    found = render({"controller": {"enabled": False}, "gate": "off"})
    assert _rights(found) == {
        ("create", "subjectaccessreviews", "authorization.k8s.io"),
        ("create", "events", ""),
        ("patch", "evictions", "lifecycle.k8s.io"),
        ("get", "pods", ""),
        ("list", "pods", ""),
        *_BUNDLES,
        *_SECRETS,
        *_SERVICES,
        *_OUTAGE_POLICIES,
    }


def test_the_rbac_page_lists_every_permission() -> None:
    by_feature = rbac.grants_by_feature()
    assert page("rbac.md") == rbac.page(by_feature), "run 'make kustomize'"
    listed = {(each.resource, each.verb) for granted in by_feature.values() for each in granted}
    for case in MATRIX.keys() - {"roles"}:
        assert {(each.resource, each.verb) for each in rbac.grants(rendered(case))} <= listed, case


_READ_BY_BOTH: Final = {
    ("list", "`responderpolicies` (usher.dev)"),
    ("list", "`clusterresponderpolicies` (usher.dev)"),
    ("list", "`namespaces`"),
    ("list", "`poddisruptionbudgets` (policy)"),
    ("list", "`pods`"),
    ("get", "`pods`"),
    ("get", "`nodes`"),
    ("get", "`evictionholds` (usher.dev)"),
}
_READ_LEASE: Final = ("get", "`leases` (coordination.k8s.io)")
_READ_BY_CONTROLLER: Final = _READ_BY_BOTH | {
    ("get", "`persistentvolumeclaims`"),
    ("get", "`persistentvolumes`"),
    *(("get", f"`{kind}/scale` (apps)") for kind in ("deployments", "replicasets", "statefulsets")),
}


@pytest.mark.parametrize("case", MATRIX)
def test_each_server_may_make_the_reads_without_which_it_holds_pods(case: str) -> None:
    found = rendered(case)
    if not MATRIX[case].get("rbac", {}).get("create", True):
        return
    for deployment in found.all("Deployment"):
        role = deployment["metadata"]["name"]
        granted = {(each.verb, each.resource) for each in rbac.grants(found) if each.role == role}
        for container in deployment["spec"]["template"]["spec"]["containers"]:
            arguments = container.get("args", ())
            if "controller" in arguments:
                assert granted >= _READ_BY_CONTROLLER
            if "serve" in arguments and "--gate=off" not in arguments:
                assert granted >= _READ_BY_BOTH
                assert _READ_LEASE in granted or "--gate=warn" in arguments


def test_roles_for_users_are_neither_bound_nor_aggregated() -> None:
    found = rendered("defaults")
    suffixes = ("viewer", "drainer", "checker", "pauser", "policy-editor", "responder", "requester")
    offered = {f"{RELEASE}-{suffix}" for suffix in suffixes}
    roles = [each for each in found.all("ClusterRole") if each["metadata"]["name"] in offered]
    assert len(roles) == len(offered)
    bound = {each["roleRef"]["name"] for each in (*found.all("ClusterRoleBinding"),)}
    assert bound == {RELEASE, f"{RELEASE}-only-bundles", f"{RELEASE}-test"}
    for each in roles:
        assert not [label for label in each["metadata"]["labels"] if "aggregate" in label]
        assert "aggregationRule" not in each


@pytest.mark.parametrize("case", MATRIX)
def test_each_restricted_patch_permission_has_a_role_named_after_its_admission_policy(
    case: str,
) -> None:
    """Helm then creates and deletes the permission together with its limit."""
    found = rendered(case)
    bound = {each["roleRef"]["name"] for each in found.all("ClusterRoleBinding")}
    for policy in found.all("ValidatingAdmissionPolicy"):
        if "by-usher" not in str(policy["spec"].get("matchConditions")):
            continue
        (limited,) = policy["spec"]["matchConstraints"]["resourceRules"]
        granting = {
            role["metadata"]["name"]
            for role in found.all("ClusterRole")
            for rule in role["rules"]
            if {"patch", "update"} & {*rule["verbs"]}
            and {*rule["resources"]} & {*limited["resources"]}
        }
        assert granting & bound == ({policy["metadata"]["name"]} if bound else set())


def test_respond_and_request_verbs_are_granted_only_for_listed_names() -> None:
    roles = {
        each["metadata"]["name"]: each["rules"] for each in rendered("roles").all("ClusterRole")
    }
    *_, respond = roles[f"{RELEASE}-responder-failover"]
    assert respond["resourceNames"] == ["db.acme.io/failover", "mesh.acme.io/*"]
    assert respond["verbs"] == ["respond"]
    *_, request = roles[f"{RELEASE}-requester-drain"]
    assert request["resourceNames"] == ["nodes.acme.io/drain"]
    for name in ("responder", "requester"):
        verbs = {verb for rule in roles[f"{RELEASE}-{name}"] for verb in rule["verbs"]}
        assert not verbs & {"respond", "request"}


# --- contradictions -------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"image": {"registry": ""}}, "Name the registry that you have pushed it to"),
        ({"hostNetwork": True, "webhook": {"port": 10250}}, "10250 is the kubelet's port"),
        ({"autoscaling": {"enabled": True}}, 'Set topology to "separate"'),
        (
            {
                "topology": "separate",
                "replicas": 9,
                "autoscaling": {"enabled": True, "maxReplicas": 5},
            },
            "autoscaling.maxReplicas is 5",
        ),
        (
            {"certificates": {"existingSecret": {"caBundle": "-----BEGIN CERTIFICATE-----\n"}}},
            "which writes caBundle itself",
        ),
        ({"podDisruptionBudget": {"maxUnavailable": "0%"}}, "maxUnavailable is 0"),
        ({"certificates": {"source": "secret"}}, "there is no certificates.existingSecret.name"),
        ({"certificates": {"existingSecret": {"name": "a"}}}, 'certificates.source is "own"'),
        (
            {"certificates": {"certManager": {"issuerRef": {"name": "a"}}}},
            'certificates.source is "own"',
        ),
        ({"serviceAccount": {"create": False}}, "there is no serviceAccount.name"),
        ({"webhook": {"drainSeconds": 60}}, "terminationGracePeriodSeconds is 60"),
        ({"webhook": {"drainSeconds": "1m"}}, "terminationGracePeriodSeconds is 60"),
        ({"surge": {"timeout": "1h"}}, "surge.timeout is 1h. It must be between 1s and 15m"),
        ({"surge": {"timeout": 0}}, "surge.timeout is 0."),
        ({"controller": {"waitLimit": "365d1s"}}, "controller.waitLimit is 365d1s"),
        ({"controller": {"gatePatience": "0.5m"}}, "It must be 0 or at least 1m"),
        ({"controller": {"enabled": False, "waitProbes": True}}, "controller.waitProbes is true"),
        ({"controller": {"enabled": False, "annotateHeldNodes": True}}, "HeldNodes is true"),
        ({"webhook": {"port": 8081}}, "must differ"),
        (
            {"controller": {"enabled": False, "nodeHealth": {"enabled": True}}},
            "controller.enabled is false",
        ),
        ({"controller": {"nodeHealth": {"dryRun": True}}}, "controller.nodeHealth.dryRun"),
        ({"surge": {"enabled": True, "pods": "a=b"}}, "Set registration.pods.policies to true"),
        (
            {"surge": {"enabled": True, "pods": ""}, "controller": {"enabled": False}},
            "Surge runs in the controller",
        ),
        (
            {"metrics": {"service": False, "serviceMonitor": {"enabled": True}}},
            "Set metrics.service to true",
        ),
        (
            {
                "replicas": 1,
                "podDisruptionBudget": {"enabled": False},
                "registration": {"pods": {"failurePolicy": "Fail"}},
            },
            "no pod that declares responders could be created",
        ),
        (
            {"registration": {"pods": {"enabled": False, "policies": True}}},
            "registration.pods.enabled is false",
        ),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_values_that_contradict_each_other_are_refused(values: Values, message: str) -> None:
    found = render(values)
    assert found.code != 0
    assert "these values do not go together" in found.errors
    assert message in found.errors


def test_all_contradictory_values_are_reported_together() -> None:
    found = render({"webhook": {"port": 8081}, "certificates": {"source": "secret"}})
    assert "must differ" in found.errors
    assert "existingSecret.name" in found.errors


@pytest.mark.parametrize("program", ["helm", "helm-3"])
def test_an_unknown_value_is_refused_by_name(program: str) -> None:
    found = render({"replica": 2}, program=program)
    assert found.code != 0
    assert "replica" in found.errors


# --- alerts ---------------------------------------------------------------------------------------


def _alerts(case: str) -> list[Object]:
    (group,) = rendered(case).one("PrometheusRule")["spec"]["groups"]
    return [each for each in group["rules"] if "alert" in each]


def test_alerts_query_existing_metrics() -> None:
    wrong = {each["alert"]: problems(each["expr"]) for each in _alerts("metrics")}
    assert {name: found for name, found in wrong.items() if found} == {}
    assert len(wrong) >= 15


def test_every_alert_has_a_severity_summary_and_description() -> None:
    for each in _alerts("metrics"):
        own = {"webhook"} if each["alert"] == "UsherWebhookSlow" else set()
        assert each["labels"].keys() == {"severity", "team", *own}
        assert each["annotations"]["summary"].endswith(".")
        assert each["annotations"]["description"].endswith(".")


def test_rules_with_the_same_name_have_different_labels() -> None:
    """Otherwise they are one alert to Alertmanager, and ``promtool check rules`` fails."""
    rules = [(each["alert"], *sorted(each["labels"].items())) for each in _alerts("metrics")]
    assert len(set(rules)) == len(rules)
    slow = (each for each in _alerts("metrics") if each["alert"] == "UsherWebhookSlow")
    assert {each["labels"]["webhook"] for each in slow} == {"gate", "mutating", "validating"}


def test_every_alert_links_to_its_runbook_section() -> None:
    parts = re.findall(r"^### (Usher\w+)\n\n(\S.*)", page("alerts.md"), re.MULTILINE)
    assert sorted(name for name, _ in parts) == sorted(
        {each["alert"] for each in _alerts("metrics")}
    )
    for each in _alerts("metrics"):
        assert each["annotations"]["runbook_url"] == (
            f"https://docs.example.com/alerts.html#{each['alert'].lower()}"
        )


def test_an_alert_can_be_customized_or_disabled() -> None:
    settings = {"threshold": 0, "for": "1m", "severity": "info"}
    alerts = {"UsherQueueSlow": settings, "UsherClockWrong": {"enabled": False}}
    rule = {"enabled": True, "alerts": alerts}
    (group,) = render({"metrics": {"prometheusRule": rule}}).one("PrometheusRule")["spec"]["groups"]
    found = {each["alert"]: each for each in group["rules"]}
    slow = found["UsherQueueSlow"]
    assert slow["expr"].endswith("> 0")
    assert (slow["for"], slow["labels"]) == ("1m", {"severity": "info"})
    assert "UsherClockWrong" not in found


def test_schema_accepts_only_existing_alert_names() -> None:
    schema = json.loads((CHART / "values.schema.json").read_text(encoding="utf-8"))
    rule = schema["properties"]["metrics"]["properties"]["prometheusRule"]["properties"]
    named = rule["alerts"]["propertyNames"]["enum"]
    assert named == sorted({each["alert"] for each in _alerts("metrics")})


def _expression(alert: str, values: Values) -> str | None:
    """Return the expression of ``alert`` with all alerts enabled, or None if it is not rendered."""
    found = render({"metrics": {"prometheusRule": {"enabled": True}}} | values)
    (group,) = found.one("PrometheusRule")["spec"]["groups"]
    return next((each["expr"] for each in group["rules"] if each["alert"] == alert), None)


def test_overdue_eviction_alert_names_the_namespace_and_reason() -> None:
    (overdue,) = (each for each in _alerts("metrics") if each["alert"] == "UsherEvictionOverdue")
    assert 'target_namespace!~"shop|bank-eu"' in overdue["expr"]
    summary = overdue["annotations"]["summary"]
    assert "{{ $labels.target_namespace }}" in summary
    assert "{{ $labels.reason }}" in summary
    assert "!~" not in (_expression("UsherEvictionOverdue", {}) or "")


@pytest.mark.parametrize(
    ("limit", "wanted"),
    [
        ("256Mi", 256 * 2**20 * 85 // 100),
        ("1.5Gi", 3 * 2**29 * 85 // 100),
        ("500M", 425_000_000),
        (1_000_000_000, 850_000_000),
        (None, None),
        ("128000m", None),
    ],
)
def test_memory_alert_threshold_is_85_percent_of_the_limit(limit: Any, wanted: int | None) -> None:
    values: Values = {"controller": {"resources": {"limits": {"memory": limit}}}}
    found = _expression("UsherControllerMemory", values)
    assert (found and int(found.rpartition(" > ")[2])) == wanted


@pytest.mark.parametrize(
    ("alert", "metric"),
    [
        ("UsherNoLeader", "usher_controller_lease_held"),
        ("UsherWebhookAbsent", "up"),
        ("UsherCertificateAgentAbsent", "usher_certs_not_after_timestamp_seconds"),
    ],
)
def test_each_component_has_an_alert_for_absent_metrics(alert: str, metric: str) -> None:
    """If a program exports no metrics, none of the alerts on those metrics can fire."""
    found = _expression(alert, {}) or ""
    assert re.search(rf"absent\({metric}{{|sum\({metric}{{.*}}\) or vector\(0\)", found)


def test_alert_for_pods_on_failed_nodes_needs_node_health() -> None:
    on: Values = {"controller": {"nodeHealth": {"enabled": True}}}
    found = _expression("UsherNodePodsStay", on) or ""
    assert found.startswith("max(usher_controller_node_health_oldest_request_seconds{")
    assert found.endswith(") > 1800")
    assert _expression("UsherNodePodsStay", {}) is None


def test_webhook_error_alert_counts_only_5xx() -> None:
    """Scanners and load balancers get 404 and 405, which need no alert."""
    assert 'errors_total{namespace="usher-system"' in (
        expr := _expression("UsherWebhookErrors", {}) or ""
    )
    assert 'code=~"5.."' in expr


@pytest.mark.parametrize(
    ("values", "sources"),
    [
        ({}, {"usher_webhook_gate_hold_write_failures_total", "usher_controller_writes_total"}),
        ({"gate": "off"}, {"usher_controller_writes_total"}),
        ({"gate": "off", "controller": {"enabled": False}}, set()),
    ],
)
def test_alert_for_failed_hold_writes_covers_each_enabled_component_that_writes_holds(
    values: Values, sources: set[str]
) -> None:
    expression = _expression("UsherHoldWritesFail", values) or ""
    assert set(re.findall(r"usher_\w+", expression)) == sources


def test_long_wait_alert_needs_the_gate() -> None:
    assert (_expression("UsherPolicyHoldsLong", {}) or "").endswith(" > 21600")
    assert _expression("UsherPolicyHoldsLong", {"gate": "off"}) is None


def test_alerts_follow_the_timeouts() -> None:
    timeouts = {"validating": {"timeoutSeconds": 7}, "mutating": {"timeoutSeconds": 5}}
    found = render({"metrics": {"prometheusRule": {"enabled": True}}, "registration": timeouts})
    (group,) = found.one("PrometheusRule")["spec"]["groups"]
    slow = [each["expr"] for each in group["rules"] if each["alert"] == "UsherWebhookSlow"]
    assert [each.rpartition(" > ")[2] for each in slow] == ["1.5", "2.5", "3.5"]


@pytest.mark.parametrize(("timeout", "threshold"), [(2, "1"), (30, "3.75")])
def test_slow_gate_alert_threshold_is_below_the_gates_lookup_timeout(timeout, threshold) -> None:
    values = {"registration": {"gate": {"timeoutSeconds": timeout}}}
    found = render({"metrics": {"prometheusRule": {"enabled": True}}, **values})
    (group,) = found.one("PrometheusRule")["spec"]["groups"]
    (slow,) = (each for each in group["rules"] if each["labels"].get("webhook") == "gate")
    assert slow["expr"].endswith(f" > {threshold}")
    assert float(threshold) < lookup_seconds(timeout)


def test_disabled_controller_and_agent_have_no_alerts() -> None:
    found = render(
        {
            "metrics": {"prometheusRule": {"enabled": True}},
            "controller": {"enabled": False},
            "certificates": {"source": "cert-manager"},
        }
    )
    (group,) = found.one("PrometheusRule")["spec"]["groups"]
    expressions = " ".join(each["expr"] for each in group["rules"])
    assert "usher_controller_" not in expressions
    assert "usher_certs_" not in expressions
    assert "usher_webhook_" in expressions


def test_dashboard_config_map_contains_the_dashboard_unchanged() -> None:
    data = rendered("metrics").one("ConfigMap")["data"]["usher.json"]
    assert json.loads(data) == json.loads((CHART / "files" / "dashboard.json").read_text())


# --- notes ----------------------------------------------------------------------------------------


@cache
def _notes(case: str, program: str = "helm", flags: tuple[str, ...] = ()) -> str:
    command = [helm_path(program), "install", RELEASE, str(CHART), "--namespace", NAMESPACE]
    done = subprocess.run(
        [*command, "--dry-run=client", "--values", "-", *flags],
        input=json.dumps(complete(with_gate_secret(MATRIX[case]))),
        capture_output=True,
        text=True,
        check=False,
        timeout=HELM_SECONDS,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout.partition("\nNOTES:\n")[2]


@pytest.mark.parametrize("case", MATRIX)
def test_notes_say_what_to_do_next(case: str) -> None:
    notes = _notes(case)
    assert f"helm test {RELEASE} -n {NAMESPACE}" in notes
    assert f"helm uninstall {RELEASE} -n {NAMESPACE}" in notes
    assert "<no value>" not in notes
    assert not re.search(r"[ \t]+$|\n\n\n", notes, re.MULTILINE), notes


def test_notes_explain_how_to_switch_from_audit_to_deny() -> None:
    assert "set audit to false" in _notes("audit")
    assert "Guards that deny: condition-finality, controller-fields" in _notes("defaults")


def test_notes_advise_no_value_that_releases_pods() -> None:
    notes = _notes("defaults")
    assert re.findall(r"--set (\S+)", notes) == ["enforceIn.NAMESPACE.GUARD=audit"]
    assert "native" not in notes
    assert notes.index("releases all held pods") < notes.index("helm uninstall")


def test_notes_ask_for_the_ca_bundle_with_an_existing_secret() -> None:
    assert "Put the CA of the Secret acme-tls into the caBundle" in _notes("secret")
    assert "caBundle" not in _notes("defaults")


@pytest.mark.parametrize("is_enabled", [False, True])
@pytest.mark.parametrize(("lead", "has_lead"), [(0, False), ("0s", False), ("4m", True)])
def test_notes_warn_unless_node_health_and_its_lead_are_set_together(is_enabled, lead, has_lead):
    values = json.dumps({"enabled": is_enabled, "lead": lead})
    notes = _notes("defaults", flags=(f"--set-json=controller.nodeHealth={values}",))
    assert ("before their responders can act" in notes) is (is_enabled and not has_lead)
    assert ("nodeHealth.lead has no effect" in notes) is (has_lead and not is_enabled)


@pytest.mark.parametrize("key", ["webhookFrom", "metricsFrom"])
def test_notes_warn_of_peers_in_a_disabled_network_policy(key):
    warning = "no effect until you set networkPolicy.enabled"
    peer = f"--set=networkPolicy.{key}[0].ipBlock.cidr=192.0.2.0/24"
    assert warning in _notes("defaults", flags=(peer,))
    assert warning not in _notes("defaults", flags=(peer, "--set=networkPolicy.enabled=true"))
    assert warning not in _notes("defaults")


@pytest.mark.parametrize(
    ("values", "is_warned"),
    [
        ("replicas=1", False),
        ("replicas=1,hostNetwork=true", False),
        ("replicas=2,hostNetwork=true", False),
        ("strategy.type=Recreate", True),
        ("strategy.type=Recreate,registration.gate.failurePolicy=Fail", False),
        ("replicas=1,strategy.rollingUpdate.maxSurge=0", True),
        ("strategy.rollingUpdate.maxUnavailable=3", True),
        ("strategy.rollingUpdate.maxUnavailable=99%", False),
        ("strategy.rollingUpdate.maxUnavailable=100%", True),
    ],
)
def test_notes_warn_of_a_strategy_that_stops_all_pods(values, is_warned):
    assert (
        "stops all of Usher's pods" in _notes("defaults", flags=(f"--set={values}",))
    ) is is_warned


@pytest.mark.parametrize(("replicas", "unavailable"), [(1, 0), (2, 1)])
def test_old_pod_on_the_host_network_stops_first_unless_it_is_the_only_one(replicas, unavailable):
    spec = render({"hostNetwork": True, "replicas": replicas}).one("Deployment")["spec"]
    wanted = {"maxUnavailable": unavailable, "maxSurge": 1 - unavailable}
    assert spec["strategy"]["rollingUpdate"] == wanted


def test_no_webhook_rule_has_the_wildcard_scope() -> None:
    """GKE flags such webhooks as unsafe."""
    webhooks = _webhooks(rendered("defaults")).values()
    scopes = {rule["scope"] for webhook in webhooks for rule in webhook["rules"]}
    assert scopes == {"Namespaced", "Cluster"}


@pytest.mark.parametrize(
    "values",
    [
        {"certificates": {"source": "cert-manager"}},
        {"webhook": {"url": "https://usher.example.com"}},
        {"webhook": {"url": "https://usher.example.com"}, "gate": "warn"},
    ],
)
def test_chart_fails_instead_of_rendering_a_gate_without_a_secret(values):
    values = values | {"registration": {"gate": {"secret": ""}}}
    assert "registration.gate.secret is empty" in render(values).errors
    assert render(values | {"gate": "off"}).errors == ""
    with_client_ca = {**values.get("webhook", {}), "clientCAConfigMap": "api-servers"}
    assert render(values | {"webhook": with_client_ca}).errors == ""
