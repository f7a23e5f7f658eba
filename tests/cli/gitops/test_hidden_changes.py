"""Patches of Usher's kinds and misspelled annotations are found wherever they are."""

import json

import pytest
import yaml

from tests.builders import gitops_objects
from tests.cli.gitops.runs import FLAG, POLICY, RESPONDERS, validate, write

CHANGE = "- {op: replace, path: /spec/wait/atMost, value: 1h}"
TARGETS = [
    {"group": "usher.dev", "version": "v1alpha1", "kind": "ResponderPolicy"},
    {"apiVersion": "usher.dev/v1alpha1", "kind": "ResponderPolicy", "name": "db"},
    {"group": "usher.dev"},
    {"kind": "ClusterResponderPolicy"},
    {"kind": "(Cluster)?Responder.*"},
    {"kind": "EvictionRequest"},
]


def files_with_patch(target):
    patches = {"patches": [{"target": target, "patch": CHANGE}]}
    text = yaml.safe_dump(patches)
    return {
        "release.yaml": json.dumps({"spec": {"postRenderers": [{"kustomize": patches}]}}),
        "tenant.yaml": json.dumps(gitops_objects.flux("app", "elsewhere", **patches)),
        "string.yaml": json.dumps({"data": {"a": text}}),
        "template.yaml": f"{{{{ if .a }}}}\n{text}",
        "program.jsonnet": json.dumps(patches, indent=2),
        "remote/kustomization.yaml": f"resources: [{gitops_objects.URL}]\n{text}",
    }


@pytest.mark.parametrize("target", TARGETS, ids=str)
def test_unapplied_patch_of_ushers_kinds_is_unchecked(usher, target):
    files = files_with_patch(target)
    write(files)
    code, _, report = validate(usher, FLAG, ".")
    assert (code, {each["file"] for each in report["findings"] if each["unchecked"]}) == (
        1,
        set(files),
    )


def test_other_patches_and_references_are_no_mentions(usher):
    write(files_with_patch({"kind": "CustomResourceDefinition", "name": "evictionholds.usher.dev"}))
    write({"a.yaml": json.dumps({"ignoreDifferences": [TARGETS[0] | {"jsonPointers": ["/spec"]}]})})
    assert validate(usher, FLAG, ".")[:2] == (0, [])


@pytest.mark.parametrize(
    ("field", "patch"), [("patches", CHANGE), ("patchesJson6902", yaml.safe_load(CHANGE))]
)
def test_patch_is_judged_only_by_a_build_that_has_its_kind(
    usher, standalone_kustomize, field, patch
):
    patches = {field: [{"target": TARGETS[0] | {"name": "db"}, "patch": patch}]}
    write(
        {
            "flux.yaml": json.dumps(gitops_objects.flux("app", "app", **patches)),
            "app/a.yaml": POLICY,
        }
    )
    assert validate(usher, FLAG, ".")[:2] == (0, [])
    write({"tenant.yaml": json.dumps(gitops_objects.flux("tenant", "elsewhere", **patches))})
    assert validate(usher, FLAG, ".")[:2] == (1, ["tenant.yaml:1 note checked-mentions"])
    write(
        {"tenant.yaml": "", "app/a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"}
    )
    assert validate(usher, FLAG, ".")[:2] == (1, ["flux.yaml:1 note checked-mentions"])


@pytest.mark.parametrize(
    "key",
    [
        "usher.dev/eviction-responder",
        "usher.dev/eviciton-responders",
        "usher.dev/eviction_responder",
        "Usher.dev/Eviction-Responders",
        "usher.io/eviction-responders",
        "uhser.dev/eviction-responders",
    ],
)
def test_misspelled_annotation_is_found_wherever_the_right_one_is(usher, key):
    values = f"podAnnotations:\n  {key}: {RESPONDERS}\n"
    patch = (
        f"- {{op: add, path: /metadata/annotations/{key.replace('/', '~1')}, value: {RESPONDERS}}}"
    )
    parameter = "podAnnotations." + key.replace(".", "\\.")
    parsed = {
        "values.yaml": values,
        "any-key.yaml": values.replace("podAnnotations", "extra"),
        "patch.yaml": patch,
        "inline-patch.yaml": json.dumps({"patch": patch}),
        "inline-values.yaml": json.dumps({"values": values}),
        "string.yaml": json.dumps({"data": {"a": values}}),
        "parameter.yaml": json.dumps({"parameters": [{"name": parameter, "value": "[]"}]}),
    }
    unparsed = {"a.tf": f"name = {json.dumps(parameter)}", "b.yaml": f"{{{{ if .a }}}}\n{values}"}
    write(parsed | unparsed)
    found = [(each["file"], each["rule"]) for each in validate(usher, ".")[2]["findings"]]
    expected = dict.fromkeys(parsed, "known-fields") | dict.fromkeys(unparsed, "checked-mentions")
    assert sorted(found) == sorted(expected.items())


def test_similar_names_are_no_misspellings(usher):
    text = "name: usher-eviction-responder\nimage: acme.io/usher/eviction-responder:1\n"
    write({"a.yaml": text, "a.txt": text})
    assert validate(usher, ".")[:2] == (0, [])
