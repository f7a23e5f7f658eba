"""The pre-commit hook treats a file as ``usher validate .`` does, and does no needless work."""

import json

import pytest

from cli.validation.repository import build, selection
from tests.builders import gitops_objects
from tests.cli.gitops.runs import FLAG, HOOK, POLICY, validate, with_reserved_priority, write

INVALID = with_reserved_priority(POLICY)
TEMPLATE = "size: 1\n{{ if .production }}\nzones: 3\n{{ end }}\n"
REMOVAL = "- {op: remove, path: /spec/wait/atMost}"
PATCHES = "patches: [{path: .patches/a.yaml, target: {name: db}}]"


@pytest.mark.parametrize(
    ("name", "text", "code_if_named"),
    [
        ("a.yaml", TEMPLATE, 2),
        ("a.yaml", POLICY + TEMPLATE, 2),
        ("a.yaml", "a: [", 2),
        (".github/a.yaml", "kind: [", 2),
        (".hidden/a.yaml", INVALID, 1),
        ("node_modules/a/a.yaml", INVALID, 1),
        ("chart/templates/a.yaml", INVALID, 1),
        ("a.YAML", INVALID, 1),
        (".clang-format", "kind: [", 2),
    ],
)
def test_hook_passes_what_the_directory_passes(usher, name, text, code_if_named):
    write({name: text, "db.yaml": POLICY, "chart/Chart.yaml": "name: chart"})
    assert validate(usher, *HOOK, name)[0] == 0
    assert validate(usher, *HOOK, FLAG, name)[:2] == validate(usher, FLAG, ".")[:2]
    assert validate(usher, name)[0] == code_if_named


@pytest.mark.parametrize(("text", "code"), [(INVALID, 1), (POLICY + "a: [", 2), ("kind: [", 0)])
def test_hook_fails_only_for_the_changed_files(usher, text, code):
    write({"bad.yaml": text, "good.yaml": "a: b"})
    assert validate(usher, *HOOK, "bad.yaml")[0] == code
    assert validate(usher, *HOOK, "good.yaml")[0] == 0
    assert validate(usher, *HOOK, "--exclude", "bad.yaml", "bad.yaml")[0] == 0
    assert validate(usher, *HOOK, ".", "good.yaml")[0] == code


def test_hidden_directory_among_the_hooks_arguments_is_validated_once(usher):
    write({".deploy/a.yaml": INVALID})
    found = [".deploy/a.yaml:8 error unreserved-priorities"]
    assert validate(usher, *HOOK, ".deploy", ".deploy/a.yaml")[:2] == (1, found)


def test_hook_passes_an_unparsable_input_of_a_generator(usher):
    write(
        {"kustomization.yaml": "configMapGenerator: [{files: [a/a.yaml]}]", "a/a.yaml": "kind: ["}
    )
    assert usher("validate", *HOOK, "a/a.yaml").exit_code == 0


@pytest.mark.parametrize("base", ["base", ".base", "submodule", "node_modules/base"])
@pytest.mark.parametrize("changed", ["kustomization.yaml", ".patches/a.yaml"])
def test_hook_judges_a_patch_without_a_mention(usher, standalone_kustomize, base, changed):
    write({".git/HEAD": "", "submodule/.git": "", f"{base}/db.txt": POLICY})
    write(
        {"kustomization.yaml": f"resources: [{base}/db.txt]\n{PATCHES}", ".patches/a.yaml": REMOVAL}
    )
    code, found, _ = validate(usher, *HOOK, changed)
    assert (code, found) == (1, ["kustomization.yaml:1 error required-fields"])


def test_named_overlay_outside_any_repository_is_built(usher, standalone_kustomize, monkeypatch):
    write({"db.yaml": POLICY, "elsewhere/a": "", "prod/.patches/a.yaml": REMOVAL})
    write({"prod/kustomization.yaml": f"resources: [../db.yaml]\n{PATCHES}"})
    monkeypatch.chdir("elsewhere")
    assert validate(usher, "../prod/kustomization.yaml")[0] == 1


@pytest.mark.parametrize("arguments", [["."], ["pod.yaml"], [*HOOK, "pod.yaml"]], ids=str)
def test_nothing_is_built_unless_the_repository_mentions_usher(
    usher, standalone_kustomize, monkeypatch, arguments
):
    builds, run = [], build._run_kustomize
    monkeypatch.setattr(build, "_run_kustomize", lambda *each: builds.append(each) or run(*each))
    patch = {"target": {"kind": "Kustomization"}, "patch": "- {op: remove, path: /spec/prune}"}
    write(
        {
            "kustomization.yaml": json.dumps(
                {"resources": ["flux.yaml", "pod.yaml"], "patches": [patch]}
            ),
            "flux.yaml": json.dumps(gitops_objects.flux("app", "app")),
            "pod.yaml": "{apiVersion: v1, kind: Pod, metadata: {name: a, labels: {1: a}}}",
            "README.md": POLICY,
        }
    )
    assert (validate(usher, *arguments)[0], builds) == (0, [])
    write({"app/db.yaml": POLICY})
    validate(usher, *arguments)
    assert builds


@pytest.mark.parametrize("name", ["a.yaml", ".github/a.yaml"])
def test_hook_parses_no_other_file_of_a_repository_without_usher(usher, monkeypatch, name):
    monkeypatch.delattr(selection, "Discovery")
    write({name: TEMPLATE, "app/kustomization.yaml": "resources: []"})
    assert validate(usher, *HOOK, FLAG, name)[:2] == (0, [])
