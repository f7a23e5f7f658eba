"""An error in a file is reported unless there is evidence that it is never applied."""

import json
from pathlib import Path

import pytest

from tests.builders import gitops_objects
from tests.builders.repositories import (
    COMPONENT,
    DEPLOYMENT,
    INCOMPLETE_POLICY,
    INVALID,
    INVALID_DEPLOYMENT,
    JSON_PATCH,
    POLICY,
    POLICY_PATCH,
    VALID,
    inline_patch,
    write_base,
)
from tests.cli.gitops.runs import validate, write

pytestmark = pytest.mark.usefixtures("standalone_kustomize")

VALID_DEPLOYMENT = INVALID_DEPLOYMENT.replace(INVALID, VALID)
IN_BASE = (1, ["apps/web/base/db.yaml:8 error prefixed-keys"])
CORRECTED = (0, ["apps/web/base/db.yaml:8 note prefixed-keys"])
REMOVE_AT_MOST = "- {op: remove, path: /spec/wait/atMost}"
OCI = {"sourceRef": {"kind": "OCIRepository", "name": "apps"}}


@pytest.fixture
def corrected_base(usher):
    Path(".git").mkdir()
    write_base(INVALID_DEPLOYMENT, "apps/web/base")
    overlay = "resources: [../base]\npatches: [{path: patch.yaml}]\n"
    write(
        {"apps/web/prod/kustomization.yaml": overlay, "apps/web/prod/patch.yaml": VALID_DEPLOYMENT}
    )


def flux(path, **spec):
    return json.dumps(gitops_objects.flux("apps", path, **spec))


def directories(*entries):
    generator = {"git": {"repoURL": gitops_objects.URL, "directories": list(entries)}}
    return json.dumps(gitops_objects.application_set("apps", generator, path="{{ .path.path }}"))


def elements(path, /, **element):
    return json.dumps(
        gitops_objects.application_set("a", {"list": {"elements": [element]}}, path=path)
    )


def path_patch(extra=""):
    patch = "- {op: replace, path: /spec/path, value: ./apps/web/base}"
    return {
        "c/flux.yaml": flux("apps/web/prod"),
        "c/kustomization.yaml": f"resources: [flux.yaml{extra}]\n"
        + inline_patch("Kustomization", patch),
    }


MAY_DEPLOY_THE_BASE = {
    "flux-parent": {"c/a.yaml": flux("apps")},
    "flux-root": {"c/a.yaml": flux("")},
    "flux-variable": {"c/a.yaml": flux("apps/web/${ENV}")},
    "flux-artifact-of-a-subdirectory": {"c/a.yaml": flux("web/base", **OCI)},
    "flux-in-hidden-directory": {".flux/a.yaml": flux("apps/web/base")},
    "flux-path-from-an-overlay": path_patch(),
    "flux-path-from-an-unbuilt-overlay": path_patch(f", {gitops_objects.URL}"),
    "git-generator": {"a.yaml": directories({"path": "apps/*/*"})},
    "list-generator": {"a.yaml": elements("apps/web/{{env}}", env="base")},
    "path-from-a-list": {"a.yaml": elements("{{path}}", path="apps/web/base")},
    "recursive-directory": {
        "a.yaml": json.dumps(
            gitops_objects.application("a", path="apps", directory={"recurse": True})
        )
    },
    "source-hydrator": {"a.yaml": "sourceHydrator: {drySource: {repoURL: a, path: apps/web/base}}"},
    "chart-values": {"v.yaml": "apps: {web: {source: {repoURL: a, path: apps/web/base}}}"},
    "chart-template": {
        "c/Chart.yaml": "name: c",
        "c/templates/a.yaml": "{{- range .Values.a }}\napiVersion: argoproj.io/v1alpha1\n"
        "spec:\n  source:\n    path: apps/{{ .name }}/base\n{{- end }}\n",
    },
    "script": {"deploy.sh": 'kubectl --context a apply \\\n  -k "${ROOT}/apps/web/base"\n'},
    "workflow": {".github/a.yaml": "run: kustomize build apps/web/base | kubectl apply -f -\n"},
    "skaffold": {"skaffold.yaml": "apiVersion: skaffold/v4\npaths:\n  - apps/web/base\n"},
    "remote-base": {
        "x/kustomization.yaml": f"resources: ['{gitops_objects.URL}//apps/web/base?ref=main']"
    },
    "unbuilt-overlay": {
        "x/kustomization.yaml": f"resources: [../apps/web/base, {gitops_objects.URL}]"
    },
}
DEPLOY_ONLY_THE_OVERLAY = {
    "nothing": {},
    "flux": {"c/a.yaml": flux("apps/web/prod")},
    "flux-variable": {"c/a.yaml": flux("apps/${APP}/prod")},
    "flux-of-another-repository": {"c/a.yaml": flux("kustomize", **OCI)},
    "flux-root-of-an-artifact": {"c/a.yaml": flux("", targetNamespace="tenant", **OCI)},
    "git-generator": {"a.yaml": directories({"path": "apps/*/prod"})},
    "git-generator-with-exclusion": {
        "a.yaml": directories({"path": "apps/*/*"}, {"path": "apps/*/base", "exclude": True})
    },
    "list-generator": {"a.yaml": elements("apps/{{app}}/prod", app="web")},
    "script": {"deploy.sh": 'kubectl apply -k apps/web/prod\nkubectl apply -f "$file"\n'},
    "unbuilt-user": {
        "x/kustomization.yaml": f"resources: [../apps/web/prod, {gitops_objects.URL}]"
    },
}


@pytest.mark.slow
@pytest.mark.parametrize("files", MAY_DEPLOY_THE_BASE.values(), ids=MAY_DEPLOY_THE_BASE)
def test_error_is_reported_in_a_base_that_may_be_deployed(usher, corrected_base, files):
    write(files)
    for path in (".", "apps", "apps/web/base/db.yaml"):
        code, found, _ = validate(usher, path)
        assert (code, [each for each in found if "/base/" in each]) == IN_BASE


@pytest.mark.slow
@pytest.mark.parametrize("files", DEPLOY_ONLY_THE_OVERLAY.values(), ids=DEPLOY_ONLY_THE_OVERLAY)
def test_base_that_its_overlay_corrects_passes_if_it_is_never_deployed_alone(
    usher, corrected_base, files
):
    write(files)
    for path in (".", "apps", "apps/web/base/db.yaml"):
        assert validate(usher, "--fail-on-warnings", path)[:2] == CORRECTED
    assert validate(usher, "--fail-on-unchecked", ".")[0] == 1


def test_corrected_base_in_a_submodule_passes(usher, corrected_base):
    write({"apps/web/base/.git": "gitdir: ../../../.git/modules/base"})
    assert validate(usher, ".")[:2] == CORRECTED


def test_patch_that_an_application_set_must_render_is_a_warning(usher):
    write_base(POLICY, "apps/db")
    patch = "- {op: replace, path: /spec/wait/atMost, value: '{{ .values.wait }}'}"
    found = gitops_objects.application_set(
        "apps",
        {"git": {"directories": [{"path": "apps/*"}]}},
        path="{{ .path.path }}",
        kustomize={"patches": [{"target": {"kind": "ResponderPolicy"}, "patch": patch}]},
    )
    write({"a.yaml": json.dumps(found)})
    code, findings, report = validate(usher, ".")
    assert (code, findings, report["summary"]["warnings"]) == (
        0,
        ["a.yaml:1 note checked-mentions"],
        1,
    )
    assert "its ApplicationSet must render it first" in report["notices"][0]


def test_error_is_reported_if_an_overlay_only_renames_the_object(usher, corrected_base):
    rename = inline_patch("Deployment", "- {op: replace, path: /metadata/name, value: other}")
    write({"apps/web/test/kustomization.yaml": "resources: [../base]\n" + rename})
    assert validate(usher, "apps/web/base/db.yaml")[:2] == IN_BASE


def test_validating_a_patch_file_fails_if_it_no_longer_corrects_its_base(usher, corrected_base):
    write({"apps/web/prod/patch.yaml": DEPLOYMENT})
    assert validate(usher, "apps/web/prod/patch.yaml")[:2] == IN_BASE


def test_validating_a_flux_kustomization_fails_if_it_deploys_an_invalid_manifest(
    usher, corrected_base
):
    write({"c/a.yaml": flux("apps/web/base")})
    assert validate(usher, "c/a.yaml")[:2] == IN_BASE


def test_validating_the_source_of_a_kustomize_replacement_fails_if_the_copied_value_is_invalid(
    usher,
):
    source = f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a}}\ndata: {{list: {INVALID}}}"
    target = "spec.template.metadata.annotations.[usher.dev/eviction-responders]"
    replacement = {
        "source": {"kind": "ConfigMap", "fieldPath": "data.list"},
        "targets": [{"select": {"kind": "Deployment"}, "fieldPaths": [target]}],
    }
    kustomization = {"resources": ["a.yaml", "db.yaml"], "replacements": [replacement]}
    write({"a.yaml": source, "db.yaml": VALID_DEPLOYMENT})
    write({"kustomization.yaml": json.dumps(kustomization)})
    assert validate(usher, "a.yaml")[:2] == (1, ["kustomization.yaml:1 error prefixed-keys"])


def test_valid_directory_passes_despite_an_invalid_one_in_the_same_kustomization(usher):
    write_base(POLICY, "apps/good")
    write_base(POLICY.replace("name: db", "name: bad"), "apps/bad")
    patch = inline_patch("ResponderPolicy", REMOVE_AT_MOST)
    write({"apps/bad/kustomization.yaml": "resources: [db.yaml]\n" + patch})
    write({"apps/kustomization.yaml": "resources: [good, bad]"})
    assert validate(usher, "apps/good")[:2] == (0, [])
    assert validate(usher, "apps/bad")[0] == 1


def test_update_error_is_reported_if_only_an_unselected_overlay_renames_the_pod(usher):
    pod = f"apiVersion: v1\nkind: Pod\nmetadata: {{name: db, annotations: {{key: {VALID}}}}}"
    write_base(pod.replace("key", "usher.dev/eviction-responders"), "new")
    write({"old/db.yaml": pod, "prod/kustomization.yaml": "resources: [../new]\nnamePrefix: a-"})
    code, found, _ = validate(usher, "--old", "old", "new/db.yaml")
    assert (code, found) == (1, ["new/db.yaml:3 error fixed-pod-responders"])


def test_namespace_flag_does_not_apply_to_an_unselected_overlay(usher):
    write_base(POLICY)
    write({"prod/kustomization.yaml": "resources: [../base]\nnamespace: prod"})
    assert validate(usher, "--namespace", "db", "base")[:2] == (0, [])


@pytest.mark.parametrize(
    "application",
    [
        gitops_objects.flux(
            "apps", "app", components=["../c", "../gone"], ignoreMissingComponents=True
        ),
        gitops_objects.application(
            "app",
            path="app",
            kustomize={"components": ["../c", "../gone"], "ignoreMissingComponents": True},
        ),
    ],
    ids=["flux", "argo-cd"],
)
def test_kustomizations_own_patch_is_applied_after_a_component_that_the_application_adds(
    usher, application
):
    patches = "patches: [{path: patch.yaml}]\n"
    write({"app/db.yaml": DEPLOYMENT, "app/kustomization.yaml": "resources: [db.yaml]\n" + patches})
    write({"c/kustomization.yaml": COMPONENT + patches, "a.yaml": json.dumps(application)})
    write({"app/patch.yaml": INVALID_DEPLOYMENT, "c/patch.yaml": VALID_DEPLOYMENT})
    assert validate(usher, ".")[:2] == (1, ["app/patch.yaml:8 error prefixed-keys"])
    write({"app/patch.yaml": VALID_DEPLOYMENT, "c/patch.yaml": INVALID_DEPLOYMENT})
    overridden = ["c/patch.yaml:8 note prefixed-keys"]
    assert validate(usher, "--fail-on-warnings", ".")[:2] == (0, overridden)


@pytest.mark.parametrize("path", [".", "app", "app/db.yaml", "a.yaml"])
def test_flux_patches_a_directory_without_a_kustomization(usher, path):
    patches = [{"target": {"kind": "ResponderPolicy"}, "patch": REMOVE_AT_MOST}]
    write({"app/db.yaml": POLICY, "app/.sops.yaml": "a: b", "a.yaml": flux("app", patches=patches)})
    assert validate(usher, path)[:2] == (1, ["a.yaml:1 error required-fields"])


def test_argo_cd_source_file_replaces_the_applications_patches(usher):
    write_base(INCOMPLETE_POLICY, "app")
    application = gitops_objects.application(
        "a", path="app", kustomize={"patches": [{"patch": POLICY_PATCH}]}
    )
    write({"a.yaml": json.dumps(application)})
    assert validate(usher, ".")[0] == 0
    write({"app/.argocd-source.yaml": "kustomize: {patches: []}"})
    found = ["a.yaml:1 note checked-mentions", "app/db.yaml:6 error required-fields"]
    assert validate(usher, ".")[:2] == (1, found)


def test_build_leaves_the_repository_unchanged(usher):
    write_base(POLICY, "app")
    write({"a.yaml": flux("app", targetNamespace="shop")})
    before = {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}
    (notice,) = validate(usher, ".")[2]["notices"]
    assert "shop/db: the input has no workload" in notice  # Only the build has the namespace.
    assert {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()} == before


TRANSFORMER = """\
apiVersion: builtin
kind: PatchTransformer
metadata: {name: a}
target: {kind: ResponderPolicy}
path: patch.yaml
"""


def test_directory_of_transformers_is_built(usher):
    write({"t/kustomization.yaml": "resources: [t.yaml]", "t/t.yaml": TRANSFORMER})
    write({"app/kustomization.yaml": "resources: [db.yaml]\ntransformers: [../t]"})
    write({"app/db.yaml": POLICY, "app/patch.yaml": REMOVE_AT_MOST})
    assert validate(usher, ".")[:2] == (1, ["app/kustomization.yaml:1 error required-fields"])


def test_file_outside_the_repository_is_not_read(usher, monkeypatch):
    write({"outside/bad.yaml": INVALID_DEPLOYMENT, "repo/.git/HEAD": "", "repo/a/db.yaml": POLICY})
    write({"repo/a/kustomization.yaml": "resources: [db.yaml, ../../outside/bad.yaml]"})
    monkeypatch.chdir("repo")
    code, found, report = validate(usher, ".")
    unchecked = ["a/kustomization.yaml:1 note checked-mentions"]
    assert (code, found, report["summary"]["warnings"]) == (0, unchecked, 1)
    assert "../../outside/bad.yaml is outside the repository" in report["notices"][0]


REMOTE = f"resources: [db.yaml, {gitops_objects.URL}]\n"
HELM = f"resources: [db.yaml]\nhelmCharts: [{{name: a, repo: '{gitops_objects.URL}'}}]\n"
REPLICAS = inline_patch("Deployment", "- {op: add, path: /spec/replicas, value: 2}")


@pytest.mark.parametrize(
    ("kustomization", "code"),
    [
        (REMOTE, 0),
        (HELM, 0),
        (REMOTE + REPLICAS, 0),
        (REMOTE + inline_patch("ResponderPolicy", REMOVE_AT_MOST), 1),
        (REMOTE + inline_patch("'.*Policy'", REMOVE_AT_MOST), 1),
        (HELM + inline_patch("Deployment", JSON_PATCH.replace(INVALID, VALID)), 1),
        (HELM.replace("db.yaml", "db.yaml, gone.yaml"), 1),
    ],
)
def test_unbuilt_kustomization_warns_only_if_it_patches_usher_fields_or_has_broken_files(
    usher, kustomization, code
):
    write({"kustomization.yaml": kustomization, "db.yaml": f"{POLICY}---\n{VALID_DEPLOYMENT}"})
    run = usher("validate", "--fail-on-warnings", ".")
    assert (run.exit_code, "not built" in run.stderr) == (code, True)


def test_missing_kustomize_is_only_a_note_if_nothing_patches_usher_fields(usher, monkeypatch):
    monkeypatch.setenv("PATH", "")
    write({"kustomization.yaml": "resources: [db.yaml]\n" + REPLICAS, "db.yaml": VALID_DEPLOYMENT})
    run = usher("validate", "--fail-on-warnings", ".")
    assert (run.exit_code, "neither kustomize nor kubectl" in run.stderr) == (0, True)


def test_base_is_built_even_if_its_overlay_cannot_be(usher):
    patch = inline_patch("ResponderPolicy", REMOVE_AT_MOST)
    write({"base/kustomization.yaml": "resources: [db.yaml]\n" + patch, "base/db.yaml": POLICY})
    write({"prod/kustomization.yaml": REMOTE.replace("db.yaml", "../base")})
    assert validate(usher, ".")[:2] == (1, ["base/kustomization.yaml:1 error required-fields"])


def test_invalid_responders_in_an_unbuilt_patch_without_api_version_fail(usher):
    patch = INVALID_DEPLOYMENT.replace("apiVersion: apps/v1\n", "")
    write({"db.yaml": DEPLOYMENT, "p.yaml": patch})
    write({"kustomization.yaml": REMOTE + "patches: [{path: p.yaml, target: {kind: Deployment}}]"})
    assert validate(usher, ".")[:2] == (
        1,
        ["kustomization.yaml:1 note checked-mentions", "p.yaml:7 error prefixed-keys"],
    )
