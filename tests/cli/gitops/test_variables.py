"""A variable is accepted only where Flux substitutes it, and only in the value that contains it."""

import json

import pytest

from tests.builders import gitops_objects
from tests.builders.repositories import INVALID, INVALID_DEPLOYMENT, POLICY, write_base
from tests.cli.gitops.generator import FLUX_CRD
from tests.cli.gitops.runs import validate, write

FROM_CLUSTER = {"substituteFrom": [{"kind": "ConfigMap", "name": "settings"}]}
NAME = '[{"name": "${DOMAIN}/drain", "priority": 10000}]'
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: db}
spec: {values: {podAnnotations: {usher.dev/eviction-responders: 'LIST'}}}
"""


def deployment(annotation):
    return INVALID_DEPLOYMENT.replace(INVALID, f"'{annotation}'")


def deploy(text, post_build=None, folder="app"):
    spec = {"postBuild": post_build} if post_build else {}
    flux = json.dumps(gitops_objects.flux(folder, folder, **spec))
    write({f"{folder}/db.yaml": text, f"clusters/{folder}.yaml": flux})


def result(usher, path="."):
    code, _, report = validate(usher, path)
    return code, sorted(f"{each['severity']} {each['rule']}" for each in report["findings"])


@pytest.mark.parametrize("text", [deployment(NAME), RELEASE.replace("LIST", NAME)])
def test_variable_is_an_error_if_flux_substitutes_it_only_in_another_kustomization(usher, text):
    write({"clusters/gotk-components.yaml": json.dumps(FLUX_CRD)})
    deploy(POLICY, FROM_CLUSTER, "other")
    deploy(text)
    assert result(usher) == (1, ["error prefixed-keys"])


def test_variable_fails_if_the_object_disables_substitution(usher):
    label = "name: db, labels: {kustomize.toolkit.fluxcd.io/substitute: disabled}"
    deploy(deployment(NAME).replace("name: db", label, 1), FROM_CLUSTER)
    assert result(usher) == (1, ["error prefixed-keys"])


@pytest.mark.parametrize(
    ("priority", "expected"),
    [
        ("${VALID}", []),
        ("${UNSET:=10000}", []),
        ("${RESERVED:=10000}", ["error unreserved-priorities"]),
        ("${UNSET}", ["error readable-annotation"]),
        ("$${VALID}", ["error readable-annotation"]),
        ('"${VALID}"', ["error readable-annotation"]),
    ],
)
def test_known_variable_is_substituted_and_validated(usher, priority, expected):
    annotation = f'[{{"name": "acme.io/drain", "priority": {priority}}}]'
    deploy(deployment(annotation), {"substitute": {"VALID": "10000", "RESERVED": "500"}})
    assert result(usher) == (len(expected), expected)


def test_variable_in_a_key_is_unchecked(usher):
    deploy(POLICY.replace("app: db", "'${KEY}': db"), {"substitute": {"KEY": "app"}})
    assert result(usher) == (0, ["note well-formed-selectors"])


def test_variable_substituted_with_digits_is_validated_as_a_number(usher):
    responders = "  responders: [{name: acme.io/drain, priority: '${P}'}]\n"
    deploy(POLICY + responders, {"substitute": {"P": "10000"}})
    assert result(usher) == (0, [])


@pytest.mark.parametrize(
    ("annotation", "errors"),
    [
        ("${LIST}", []),
        ('[${FIRST}, {"name": ${NAME}, "priority": 1${ZEROS}}]', []),
        ('[{"name": "Not A Name", "priority": ${P}}]', ["prefixed-keys"]),
        ('[${FIRST}, {"name": "${D}/a", "priority": 500}]', ["unreserved-priorities"]),
        ('[{"name": "acme.io/a", "priority": ${P}]', ["readable-annotation"]),
    ],
)
def test_unknown_variable_hides_no_other_error_in_a_list(usher, annotation, errors):
    deploy(deployment(annotation), FROM_CLUSTER)
    code, found = result(usher)
    assert (code, [each for each in found if "error" in each]) == (
        len(errors),
        [f"error {rule}" for rule in errors],
    )


def test_unknown_variable_hides_no_other_error_in_a_policy(usher):
    responders = "  responders: [{name: NAME, priority: '${P}'}]\n"
    deploy(POLICY + responders.replace("NAME", "acme.io/drain"), FROM_CLUSTER)
    assert result(usher) == (0, ["note field-types"])
    deploy(POLICY + responders, FROM_CLUSTER)
    assert result(usher) == (1, ["error prefixed-keys", "note field-types"])


@pytest.mark.parametrize("placeholder", ["${P}", "{{ .Values.priority }}", "$(P)"])
def test_placeholder_in_chart_values_is_a_note_and_hides_no_error(usher, placeholder):
    annotation = f'[{{"name": "acme.io/drain", "priority": {placeholder}}}]'
    write({"db.yaml": RELEASE.replace("LIST", annotation)})
    assert result(usher) == (0, ["note readable-annotation"])
    write({"db.yaml": RELEASE.replace("LIST", annotation.replace("acme.io/", ""))})
    assert result(usher) == (1, ["error prefixed-keys", "note readable-annotation"])


def test_flux_post_build_is_honored_if_the_parent_is_in_a_subdirectory_of_an_oci_artifact(
    usher, standalone_kustomize
):
    source = {"kind": "OCIRepository", "name": "cluster"}
    patch = json.dumps([{"op": "add", "path": "/spec/postBuild", "value": FROM_CLUSTER}])
    patches = [{"target": {"name": "app"}, "patch": patch}]
    root = gitops_objects.flux("root", "clusters", sourceRef=source, patches=patches)
    child = gitops_objects.flux("app", "app", sourceRef=source)
    write({"k8s/root.yaml": json.dumps(root), "k8s/clusters/app.yaml": json.dumps(child)})
    write({"k8s/app/db.yaml": deployment(NAME)})
    assert result(usher) == (0, ["note prefixed-keys"])


@pytest.mark.parametrize("path", [".", "app", "app/db.yaml"])
def test_flux_post_build_that_a_parent_kustomization_adds_by_patch_is_honored(
    usher, standalone_kustomize, path
):
    deploy(deployment(NAME))
    patch = json.dumps([{"op": "add", "path": "/spec/postBuild", "value": FROM_CLUSTER}])
    root = gitops_objects.flux(
        "root", "clusters", patches=[{"target": {"name": "app"}, "patch": patch}]
    )
    write({"root.yaml": json.dumps(root)})
    assert result(usher, path) == (0, ["note prefixed-keys"])


@pytest.mark.parametrize("post_build", [FROM_CLUSTER, {"substitute": {"WAIT": "1h"}}])
def test_variable_in_a_flux_patch_passes_if_the_parent_kustomization_substitutes_it(
    usher, standalone_kustomize, post_build
):
    patch = "- {op: replace, path: /spec/wait/atMost, value: '${WAIT}'}"
    child = gitops_objects.flux("app", "app", patches=[{"target": {"name": "db"}, "patch": patch}])
    write({"app/db.yaml": POLICY, "clusters/app.yaml": json.dumps(child)})
    assert result(usher)[0] == 1
    write({"root.yaml": json.dumps(gitops_objects.flux("root", "clusters", postBuild=post_build))})
    assert result(usher)[0] == 0


@pytest.mark.parametrize("path", [".", "base", "base/db.yaml"])
def test_flux_substitutions_reach_a_base_even_if_the_kustomization_path_has_a_variable(
    usher, standalone_kustomize, path
):
    write_base(deployment(NAME))
    flux = gitops_objects.flux(
        "app", "envs/${ENV}", postBuild={"substitute": {"DOMAIN": "acme.io"}}
    )
    write({"envs/prod/kustomization.yaml": "resources: [../../base]", "a.yaml": json.dumps(flux)})
    assert result(usher, path) == (0, [])
