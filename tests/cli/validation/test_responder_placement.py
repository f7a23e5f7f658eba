"""Responders in a place that Usher does not read are reported, in any kind of object."""

import json

import pytest

from tests.cli.conftest import Usher

LIST = '\'[{"name": "db.acme.io/failover", "priority": 10000}]\''
ANNOTATION = f"annotations: {{usher.dev/eviction-responders: {LIST}}}"
FIELD = "evictionResponders: [{name: db.acme.io/failover, priority: 10000}]"
DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: db%(own)s}
spec: {%(spec)s
  template: {%(template)s
    metadata: {%(metadata)s},
    spec: {%(pod)s containers: []}}}
"""
PARTS = dict.fromkeys(("own", "spec", "template", "metadata", "pod"), "")
ROLLOUT = DEPLOYMENT.replace("apps/v1", "argoproj.io/v1alpha1").replace("Deployment", "Rollout")


def _found(usher: Usher, text: str, *arguments: str) -> list[tuple[str, str, str]]:
    run = usher("validate", "-o", "json", "-", *arguments, stdin=text)
    return [(f["severity"], f["field"], f["rule"]) for f in json.loads(run.stdout)["findings"]]


@pytest.mark.parametrize("text", [DEPLOYMENT, ROLLOUT], ids=["Deployment", "Rollout"])
@pytest.mark.parametrize("flags", [(), ("--no-strict",)], ids=str)
@pytest.mark.parametrize(
    ("part", "written", "field", "rule"),
    [
        (
            "own",
            f", {ANNOTATION}",
            "metadata.annotations[usher.dev/eviction-responders]",
            "effective-responders",
        ),
        ("spec", f"{FIELD},", "spec.evictionResponders", "effective-responders"),
        ("template", f"{FIELD},", "spec.template.evictionResponders", "effective-responders"),
        (
            "metadata",
            ANNOTATION.replace("annotations", "labels"),
            "spec.template.metadata.labels[usher.dev/eviction-responders]",
            "effective-responders",
        ),
        (
            "metadata",
            ANNOTATION.replace("responders:", "responder:"),
            "spec.template.metadata.annotations[usher.dev/eviction-responder]",
            "known-fields",
        ),
        (
            "metadata",
            ANNOTATION.replace("usher.dev", "usher.io"),
            "spec.template.metadata.annotations[usher.io/eviction-responders]",
            "known-fields",
        ),
        (
            "metadata",
            ANNOTATION.replace("eviction-responders", "x"),
            "spec.template.metadata.annotations[usher.dev/x]",
            "known-fields",
        ),
        (
            "pod",
            FIELD.replace("ers:", "er:") + ",",
            "spec.template.spec.evictionResponder",
            "known-fields",
        ),
        (
            "pod",
            FIELD.replace("evictionR", "r") + ",",
            "spec.template.spec.responders",
            "known-fields",
        ),
    ],
)
def test_misplaced_responders_are_reported(
    usher: Usher, text: str, flags: tuple[str, ...], part: str, written: str, field: str, rule: str
) -> None:
    manifest = text % (PARTS | {part: written})
    ((severity, path, name),) = _found(usher, manifest, *flags)
    assert (path, name) == (field, rule)
    is_only_unknown = field.endswith("[usher.dev/x]")
    assert severity == ("warning" if flags and is_only_unknown else "error")


@pytest.mark.parametrize("text", [DEPLOYMENT, ROLLOUT], ids=["Deployment", "Rollout"])
@pytest.mark.parametrize(("part", "written"), [("metadata", ANNOTATION), ("pod", f"{FIELD},")])
def test_responders_in_the_pod_template_are_validated(
    usher: Usher, text: str, part: str, written: str
) -> None:
    assert _found(usher, text % (PARTS | {part: written})) == []
    (found,) = _found(usher, text % (PARTS | {part: written.replace("10000", "5")}))
    assert found[0] == "error"
    assert found[1].startswith("spec.template.")
    assert found[2] == "unreserved-priorities"


def test_common_annotation_outside_the_pod_template_is_at_most_a_note(usher: Usher) -> None:
    """Kustomize's commonAnnotations produces this. The pods have the annotation too."""
    both = {"own": f", {ANNOTATION}", "metadata": ANNOTATION}
    assert _found(usher, DEPLOYMENT % (PARTS | both)) == []
    service = f"apiVersion: v1\nkind: Service\nmetadata: {{name: db, {ANNOTATION}}}\n"
    ((severity, _, rule),) = _found(usher, service)
    assert (severity, rule) == ("note", "effective-responders")


def test_nested_pod_templates_of_unknown_kinds_are_validated(usher: Usher) -> None:
    text = f"""\
apiVersion: jobset.x-k8s.io/v1alpha2
kind: JobSet
metadata: {{name: x}}
spec:
  replicatedJobs:
  - template:
      spec:
        template:
          spec: {{containers: [], {FIELD.replace("10000", "5")}}}
"""
    field = "spec.replicatedJobs[0].template.spec.template.spec.evictionResponders[0].priority"
    assert _found(usher, text) == [("error", field, "unreserved-priorities")]


def test_annotation_given_as_a_yaml_list_exits_2(usher: Usher) -> None:
    text = DEPLOYMENT % (PARTS | {"metadata": ANNOTATION.replace("'", "")})
    run = usher("validate", "-", stdin=text)
    assert run.exit_code == 2
    assert "must be a string that holds the list as JSON" in run.stdout


@pytest.mark.parametrize(
    ("api_version", "kind", "meant"),
    [
        ("lifecyle.k8s.io/v1alpha1", "EvictionRequest", "lifecycle.k8s.io/v1alpha1"),
        ("lifecyle.k8s.io/v1alpha1", "Eviction", "lifecycle.k8s.io/v1alpha1"),
        ("apps/v1", "EvictionRequest", "lifecycle.k8s.io/v1alpha1"),
        ("usher.io/v1alpha1", "ResponderPolicy", "usher.dev/v1alpha1"),
    ],
)
def test_misspelled_api_group_exits_2_with_the_correct_one(
    usher: Usher, api_version: str, kind: str, meant: str
) -> None:
    text = f"apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: x}}\n"
    run = usher("validate", "-", stdin=text)
    assert run.exit_code == 2
    assert f"apiVersion: must be '{meant}' for {kind}" in run.stdout
