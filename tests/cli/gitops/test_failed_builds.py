"""A failed build gives no false error, and its message shows no Secret."""

import json
from pathlib import Path

import pytest

from tests.builders import gitops_objects
from tests.builders.policy_manifests import labeled, policy, workload
from tests.builders.repositories import COMPONENT, inline_patch
from tests.cli.gitops.runs import FLAG, POLICY, validate, with_reserved_priority, write

pytestmark = pytest.mark.usefixtures("standalone_kustomize")

INCOMPLETE = POLICY.replace("    atMost: 10m\n", "")
COMPLETION = "- {op: add, path: /spec/wait/atMost, value: 1h}"
COMPLETING_PATCHES = [{"target": {"kind": "ResponderPolicy"}, "patch": COMPLETION}]
PASSWORD = "madeUpPassword7"
SECRET = f"apiVersion: v1\nkind: Secret\nmetadata: {{name: db}}\ndata:\n  password: {PASSWORD}\n"
OVERLAY = "resources: [db.yaml, secret.yaml]\n" + inline_patch("ResponderPolicy", COMPLETION)


def write_parent(child, path, value):
    """Write a kustomization that needs the network, and sets a field of the ``child``."""
    patch = json.dumps([{"op": "add", "path": path, "value": value}])
    kustomization = {
        "resources": ["child.yaml", gitops_objects.URL],
        "patches": [{"target": {"kind": child["kind"]}, "patch": patch}],
    }
    write({"root/child.yaml": json.dumps(child), ".git/HEAD": ""})
    write({"root/kustomization.yaml": json.dumps(kustomization)})


def errors(usher):
    return [each for each in validate(usher, ".")[1] if " error " in each]


@pytest.mark.parametrize(
    ("own", "rule"),
    [
        ({}, "well-formed-wait"),
        ({"APP": "shop"}, "field-types"),
        ({"WAIT": "soon"}, "well-formed-wait"),
    ],
    ids=str,
)
def test_variable_that_an_unapplied_patch_may_define_is_unchecked(usher, own, rule):
    child = gitops_objects.flux("app", "app", postBuild={"substitute": own})
    write_parent(child, "/spec/postBuild", {"substitute": {"WAIT": "4h"}})
    write({"app/db.yaml": POLICY.replace("10m", "${WAIT}")})
    code, found, report = validate(usher, ".")
    assert (code, found) == (0, ["app/db.yaml:11 note well-formed-wait"])
    assert "Flux substitutes a variable" in report["findings"][0]["message"]
    write_parent(child, "/spec/interval", "1h")
    assert errors(usher) == [f"app/db.yaml:11 error {rule}"]


@pytest.mark.parametrize(
    ("child", "path", "value"),
    [
        (gitops_objects.flux("app", "app"), "/spec/patches", COMPLETING_PATCHES),
        (gitops_objects.flux("app", "app"), "/spec/components", ["../limits"]),
        (
            gitops_objects.application("app", path="app"),
            "/spec/source/kustomize",
            {"patches": COMPLETING_PATCHES},
        ),
    ],
    ids=["flux-patches", "flux-components", "argo-cd"],
)
def test_error_that_an_unbuilt_parent_may_correct_is_unchecked(usher, child, path, value):
    write_parent(child, path, value)
    write({"limits/kustomization.yaml": COMPONENT + inline_patch("ResponderPolicy", COMPLETION)})
    write({"app/db.yaml": INCOMPLETE, "app/kustomization.yaml": "resources: [db.yaml]"})
    assert (errors(usher), validate(usher, FLAG, "app")[0]) == ([], 1)
    write({"app/db.yaml": with_reserved_priority(INCOMPLETE)})
    assert errors(usher) == ["app/db.yaml:8 error unreserved-priorities"]


@pytest.mark.parametrize("resource", ["../base", "../base/db.yaml"])
def test_error_is_unchecked_only_if_an_unbuilt_overlay_patches_its_field(usher, resource):
    overlay = f"resources: [{resource}, {gitops_objects.URL}]\n"
    write({"prod/kustomization.yaml": overlay + inline_patch("ResponderPolicy", COMPLETION)})
    write({"base/db.yaml": with_reserved_priority(INCOMPLETE)})
    if resource == "../base":
        write({"base/kustomization.yaml": "resources: [db.yaml]"})
    assert errors(usher) == ["base/db.yaml:8 error unreserved-priorities"]
    assert "base/db.yaml:9 note required-fields" in validate(usher, ".")[1]
    write({"prod/kustomization.yaml": overlay + inline_patch("Deployment", COMPLETION)})
    assert "base/db.yaml:9 error required-fields" in errors(usher)


@pytest.mark.parametrize(
    ("child", "path"),
    [
        (gitops_objects.flux("app", "app", targetNamespace="old"), "/spec/targetNamespace"),
        (gitops_objects.application("app", path="app"), "/spec/destination/namespace"),
    ],
    ids=["flux", "argo-cd"],
)
def test_namespace_that_an_unapplied_patch_may_set_is_unknown(usher, child, path):
    write_parent(child, path, "shop")
    deployment, protect = workload(), policy(labeled(app="web"))
    deployment["metadata"].pop("namespace", None)
    protect["metadata"]["namespace"] = "shop"
    case = {"name": "web", "object": "app/web.yaml", "policies": [protect], "selectedBy": []}
    write({"app/web.yaml": json.dumps(deployment), "cases.yaml": json.dumps({"cases": [case]})})
    run = usher("test", "cases.yaml")
    assert (run.exit_code, "not judged" in run.stdout) == (1, True), run.stdout


@pytest.mark.parametrize(
    ("secret", "more"),
    [
        (SECRET + "  2024: old\n", ""),
        (SECRET.replace(PASSWORD, f"*{PASSWORD}"), ""),
        (SECRET.replace("kind: Secret", "type: Opaque"), ""),
        (SECRET, f"secretGenerator: [{{name: a, literals: [password={PASSWORD}, verbose]}}]"),
        (SECRET, f"secretGenerator: [{{name: a, files: [password={PASSWORD}]}}]"),
        (SECRET, f"secretGenerator: [{{name: a, envs: [password={PASSWORD}]}}]"),
        (SECRET, f"secretGenerator: [{{name: a, files: ['url=https://a:{PASSWORD}@db']}}]"),
        (SECRET, f"secretGenerator:\n- name: a\n  literals:\n  - !{PASSWORD} a"),
        (SECRET, f"components: [{json.dumps(SECRET)}]"),
    ],
)
def test_no_output_quotes_a_secret(usher, secret, more):
    write({"kustomization.yaml": f"{OVERLAY}\n{more}", "db.yaml": POLICY, "secret.yaml": secret})
    case = {"name": "a", "object": workload(), "policies": ["db.yaml"], "selectedBy": ["db"]}
    write({"cases.yaml": json.dumps({"cases": [case]})})
    for arguments in (["validate", "."], ["validate", "secret.yaml"], ["test", "cases.yaml"]):
        run = usher(*arguments)
        assert PASSWORD not in run.stdout + run.stderr
    assert "not built" in usher("validate", ".").stderr


def test_kustomizes_message_is_replaced_by_its_command_only_beside_a_secret(usher):
    failing = "\npatchesStrategicMerge: ['{apiVersion: v1, kind: Pod, metadata: {name: gone}}']"
    write({"a/kustomization.yaml": OVERLAY + failing, "a/db.yaml": POLICY, "a/secret.yaml": SECRET})
    assert "the output of: kustomize build a" in usher("validate", ".").stderr
    write({"a/secret.yaml": SECRET.replace("Secret", "ConfigMap")})
    assert "Pod.v1.[noGrp]/gone" in usher("validate", ".").stderr


def test_failed_patch_of_a_secret_that_is_not_in_the_build_is_not_shown(usher):
    patch = f"- op: add\n path: /data/password\n  value: {PASSWORD}"
    patches = [{"target": {"name": "credentials"}, "patch": patch}]
    kustomization = json.dumps({"resources": ["db.yaml"], "patches": patches})
    write({"app/db.yaml": POLICY, "app/kustomization.yaml": kustomization})
    run = usher("validate", "app")
    assert "Kustomize failed" in run.stderr
    assert PASSWORD not in run.stdout + run.stderr


def test_finding_in_a_secrets_value_names_its_rule_but_quotes_nothing(usher):
    responders = json.dumps([{"name": PASSWORD, "priority": 5000}])
    values = json.dumps({"podAnnotations": {"usher.dev/eviction-responders": responders}})
    secret = {"apiVersion": "v1", "kind": "Secret", "stringData": {"values": values}}
    write({"secret.json": json.dumps(secret | {"metadata": {"name": "db"}})})
    code, found, report = validate(usher, "secret.json")
    assert (code, len(found)) == (1, 1)
    assert PASSWORD not in json.dumps(report)


@pytest.mark.parametrize(
    "kustomization",
    [
        "resources: [db.yaml, copy.yaml]",
        "resources: [db.yaml, gone.yaml]",
        "resources: [db.yaml]\npatches: [{patch: '{kind: Pod, metadata: {name: a}}'}]",
    ],
    ids=["duplicate", "missing-file", "patch-without-target"],
)
def test_failed_build_is_unchecked_only_if_it_has_one_of_ushers_objects(usher, kustomization):
    write({"app/kustomization.yaml": kustomization, "app/db.yaml": POLICY, "app/copy.yaml": POLICY})
    expected = (1, ["app/kustomization.yaml:1 note checked-mentions"])
    assert validate(usher, FLAG, ".")[:2] == expected
    assert validate(usher, FLAG, "--allow-unchecked", "app/kustomization.yaml", ".")[0] == 0
    write({"app/db.yaml": SECRET, "app/copy.yaml": SECRET, "elsewhere.yaml": POLICY})
    assert validate(usher, FLAG, ".")[:2] == (0, [])


def all_outputs(usher):
    formats = ["json", "sarif", "junit", "github"]
    run = usher("validate", "-o", "text", *(f"-o{each}={each}.out" for each in formats), ".")
    reports = [Path(f"{each}.out").read_text(encoding="utf-8") for each in formats]
    return "\n".join([run.stdout, run.stderr, *reports])


@pytest.mark.parametrize(
    "more",
    [
        f"components: ['https://ci:{PASSWORD}@git.example.com/a//b']",
        f"components: ['https://{PASSWORD}@git.example.com/a']",
        f"components: ['git::ssh://ci:a@b/{PASSWORD}@git.example.com/a']",
        f"components: ['ci:{PASSWORD}@git.example.com:a/b']",
        f"crds: ['https://git.example.com/a.json?ref=1&private_token={PASSWORD}']",
        f"crds: ['${{SCHEME}}://ci:{PASSWORD}@git.example.com/a.json']",
        f"configMapGenerator: [{{name: a, literals: [password={PASSWORD}, verbose]}}]",
        f"configMapGenerator: [{{name: a, files: [password={PASSWORD}]}}]",
        f"configMapGenerator: [{{name: a, files: ['url=https://db/{PASSWORD}']}}]",
        f"configMapGenerator: [{{name: a, envs: [password=/{PASSWORD}]}}]",
    ],
)
def test_no_report_repeats_a_password_or_a_literal(usher, more):
    write({"kustomization.yaml": f"{OVERLAY}\n{more}", "db.yaml": POLICY, "secret.yaml": ""})
    output = all_outputs(usher)
    assert ("its patches were not applied" in output, PASSWORD in output) == (True, False)


@pytest.mark.parametrize("generator", ["configMapGenerator", "secretGenerator"])
def test_finding_in_a_literal_quotes_nothing(usher, generator):
    responders = json.dumps([{"name": PASSWORD, "priority": 5000}])
    values = json.dumps({"podAnnotations": {"usher.dev/eviction-responders": responders}})
    literals = [f"values.yaml={values}", f"more=\npassword: {PASSWORD}\nvalues: {values}"]
    write({"kustomization.yaml": json.dumps({generator: [{"name": "a", "literals": literals}]})})
    output = all_outputs(usher)
    assert ("kustomization.yaml:1" in output, PASSWORD in output) == (True, False), output


def test_finding_repeats_no_password_of_a_url(usher):
    write({"db.yaml": POLICY.replace("10m", f"https://ci:{PASSWORD}@db/a")})
    output = all_outputs(usher)
    assert ("https://***@db/a" in output, PASSWORD in output) == (True, False)
