"""Values that an object or a generator embeds for another tool are validated too."""

import json

import pytest
import yaml

from tests.builders import gitops_objects
from tests.builders.repositories import (
    INCOMPLETE_POLICY,
    INVALID,
    INVALID_DEPLOYMENT,
    POLICY,
    VALID,
)
from tests.cli.gitops.charts import OTHER_VALUES
from tests.cli.gitops.model import ANNOTATION
from tests.cli.gitops.runs import validate, write

VALUES = f"podAnnotations:\n  {ANNOTATION}: {INVALID}\n"
PARAMETER = {"name": r"podAnnotations.usher\.dev/eviction-responders", "value": INVALID.strip("'")}
GENERATOR = "configMapGenerator: [{name: a, files: [input.yaml]}]\n"


def rules(usher, document, *flags):
    write({"a.yaml": yaml.safe_dump(document)})
    code, _, report = validate(usher, *flags, "a.yaml")
    return code, [(each["field"], each["rule"]) for each in report["findings"]]


def template(*items):
    return {"apiVersion": "template.openshift.io/v1", "kind": "Template", "objects": list(items)}


@pytest.mark.parametrize(
    "document",
    [
        gitops_objects.application("db", chart="db", helm={"values": VALUES}),
        gitops_objects.application(
            "db", chart="db", helm={"values": "kind: Deployment\nspec: {}\n" + VALUES}
        ),
        gitops_objects.application("db", chart="db", helm={"parameters": [PARAMETER]}),
        {"apiVersion": "helm.cattle.io/v1", "kind": "HelmChart", "spec": {"valuesContent": VALUES}},
        {"apiVersion": "v1", "kind": "ConfigMap", "data": {"values.yaml": VALUES}},
        {"extraDeploy": [INVALID_DEPLOYMENT]},
    ],
)
def test_invalid_list_in_a_string_fails(usher, document):
    code, found = rules(usher, document)
    assert (code, [rule for _, rule in found]) == (1, ["prefixed-keys"])


@pytest.mark.parametrize(
    ("wrap", "field"),
    [
        (lambda text: {"extraObjects": [yaml.safe_load(text)]}, "extraObjects[0]"),
        (lambda text: {"extraManifests": {"db": text}}, "extraManifests.db"),
        (lambda text: template(yaml.safe_load(text)), "objects[0]"),
    ],
)
def test_embedded_policy_is_validated(usher, wrap, field):
    assert rules(usher, wrap(POLICY)) == (0, [])
    expected = [(f"{field}.spec.wait.atMost", "required-fields")]
    assert rules(usher, wrap(INCOMPLETE_POLICY)) == (1, expected)


@pytest.mark.parametrize(
    "document",
    [
        template(yaml.safe_load(POLICY.replace("10m", "${WAIT}").replace("db}", "'${{A}}'}"))),
        {"extraObjects": [yaml.safe_load(POLICY.replace("10m", "'{{ .Values.wait }}'"))]},
        {"extraObjects": ["{{- if .Values.a }}\n" + POLICY]},
    ],
)
def test_template_embedded_in_a_manifest_gives_a_note_and_does_not_fail_validation(usher, document):
    code, found = rules(usher, document, "--fail-on-warnings")
    assert (code, bool(found)) == (0, True)


@pytest.mark.parametrize("path", [".", "input.yaml"])
@pytest.mark.parametrize("other", OTHER_VALUES)
def test_chart_values_of_any_shape_are_validated(usher, no_kustomize, other, path):
    text = (yaml.safe_dump(other) if other else "") + VALUES
    write({"kustomization.yaml": GENERATOR, "input.yaml": text, "db.yaml": POLICY})
    assert validate(usher, path)[0] == 1
    write({"input.yaml": text.replace(INVALID, VALID)})
    assert validate(usher, "--fail-on-warnings", path)[:2] == (0, [])


@pytest.mark.parametrize(
    ("text", "code"), [(INVALID_DEPLOYMENT, 1), (INCOMPLETE_POLICY, 1), (POLICY + "{% if a %}", 2)]
)
def test_template_read_by_a_kustomize_generator_is_still_validated(usher, no_kustomize, text, code):
    write({"kustomization.yaml": GENERATOR, "input.yaml": text})
    assert validate(usher, "input.yaml")[0] == code


def test_invalid_list_in_a_transformer_fails_without_a_build(usher, no_kustomize):
    transformer = {
        "apiVersion": "builtin",
        "kind": "AnnotationsTransformer",
        "metadata": {"name": "a"},
        "annotations": {ANNOTATION: INVALID.strip("'")},
    }
    write({"kustomization.yaml": "transformers: [t.yaml]", "t.yaml": json.dumps(transformer)})
    assert validate(usher, ".")[:2] == (1, ["t.yaml:1 error prefixed-keys"])
