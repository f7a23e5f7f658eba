"""``usher validate`` checks what a repository would apply, with the real Kustomize."""

import threading
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import pytest

from tests.builders.repositories import (
    COMPONENT,
    DEPLOYMENT,
    INCOMPLETE_POLICY,
    INVALID_DEPLOYMENT,
    JSON_PATCH,
    POLICY,
    POLICY_PATCH,
    VALID,
    inline_patch,
    write_base,
)
from tests.cli.gitops.runs import validate, write

OVERLAY = "resources: [../base]\nnamePrefix: prod-\n"
UNBUILT_OVERLAY = "prod/kustomization.yaml:1 note checked-mentions"
FLUX = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps}
spec: {path: ./apps, postBuild: {substitute: {WAIT: 1h}}}
"""


def write_overlay(patch, folder="prod"):
    kustomization = OVERLAY + "patches: [{path: patch.yaml}]\n"
    write({f"{folder}/kustomization.yaml": kustomization, f"{folder}/patch.yaml": patch})


@pytest.mark.parametrize(
    "labels", ["app: db, app: db", "app: a, app: b", "1: a", "a: !!str b, c: !x d"]
)
def test_yaml_flaw_that_kubectl_accepts_is_a_warning_and_hides_no_error(usher, labels):
    flawed = DEPLOYMENT.replace("app: db", labels)
    write({"db.yaml": flawed})
    assert validate(usher, "db.yaml")[:2] == (0, ["db.yaml:7 warning json-values"])
    write({"db.yaml": flawed.replace("team: shop", f"usher.dev/eviction-responders: {VALID}")})
    assert validate(usher, "--fail-on-unchecked", "db.yaml")[:2] == (
        0,
        ["db.yaml:7 warning json-values"],
    )
    write({"db.yaml": INVALID_DEPLOYMENT.replace("app: db", labels)})
    found = ["db.yaml:7 warning json-values", "db.yaml:8 error prefixed-keys"]
    assert validate(usher, "db.yaml")[:2] == (1, found)


@pytest.mark.parametrize(
    "text",
    [
        INVALID_DEPLOYMENT.replace("    spec:", "      annotations: {}\n    spec:"),
        INVALID_DEPLOYMENT + "apiVersion: v1\nkind: Service\nspec: {}\n",
        POLICY + "apiVersion: v1\nkind: Service\nspec: {}\n",
        POLICY + "    minAge: 1m\n",
        "evictionResponders: [{name: acme.io/a, priority: 10000, name: acme.io/b}]",
    ],
)
def test_duplicate_key_that_overwrites_what_usher_reads_fails(usher, text):
    assert usher("validate", "-", stdin=text).exit_code == 2


def test_alias_can_be_a_key(usher):
    text = INVALID_DEPLOYMENT.replace("name: db}", "name: &name db}", 1)
    write({"db.yaml": text.replace("app: db", "*name : a")})
    assert validate(usher, "db.yaml")[:2] == (1, ["db.yaml:8 error prefixed-keys"])


@pytest.mark.parametrize("paths", [["."], ["base/db.yaml"], ["prod/patch.yaml"], ["prod"]])
def test_incomplete_base_passes_if_its_overlay_completes_it(usher, kustomize, paths):
    write_base(INCOMPLETE_POLICY)
    write_overlay(POLICY_PATCH)
    assert validate(usher, "--fail-on-warnings", *paths)[0] == 0


def test_incomplete_base_fails_alone_or_if_any_overlay_does_not_complete_it(usher, kustomize):
    write_base(INCOMPLETE_POLICY)
    write_overlay(POLICY_PATCH)
    expected = (1, ["base/db.yaml:6 error required-fields"])
    assert validate(usher, "base")[:2] == expected
    write({"test/kustomization.yaml": OVERLAY})
    assert validate(usher, ".")[:2] == expected
    assert validate(usher, "test")[:2] == expected


def test_error_that_an_overlay_may_correct_is_unchecked_if_kustomize_is_missing(
    usher, no_kustomize
):
    write_base(INCOMPLETE_POLICY)
    write_overlay(POLICY_PATCH)
    code, found, report = validate(usher, "--fail-on-unchecked", ".")
    assert (code, found) == (1, ["base/db.yaml:6 note required-fields", UNBUILT_OVERLAY])
    assert report["summary"]["warnings"] == 1
    assert "prod/kustomization.yaml" in report["notices"][0]
    assert "neither kustomize nor kubectl" in report["notices"][0]


def test_failed_build_is_a_warning_and_the_files_are_still_validated(usher, kustomize):
    write({"kustomization.yaml": "resources: [db.yaml, gone.yaml]", "db.yaml": INVALID_DEPLOYMENT})
    code, found, report = validate(usher, ".")
    assert (code, found) == (1, ["db.yaml:8 error prefixed-keys"])
    assert "gone.yaml is not a readable file" in report["notices"][0]
    write({"gone.yaml": INVALID_DEPLOYMENT})
    assert "Kustomize failed" in validate(usher, ".")[2]["notices"][0]


@pytest.mark.parametrize(
    ("files", "place"),
    [
        ({"c/p.yaml": INVALID_DEPLOYMENT}, "c/p.yaml:8"),
        ({"c/p.yaml": JSON_PATCH}, "c/p.yaml:1"),
        (
            {"c/kustomization.yaml": COMPONENT + inline_patch("Deployment", JSON_PATCH)},
            "c/kustomization.yaml:5",
        ),
    ],
)
def test_invalid_responders_added_by_a_component_are_reported(
    usher, with_and_without_kustomize, files, place
):
    write_base(DEPLOYMENT)
    patches = "patches: [{path: p.yaml, target: {kind: Deployment}}]\n"
    write({"c/kustomization.yaml": COMPONENT + patches} | files)
    write({"prod/kustomization.yaml": OVERLAY + "components: [../c]\n"})
    notes = [] if with_and_without_kustomize else [UNBUILT_OVERLAY]
    assert validate(usher, ".")[:2] == (1, [f"{place} error prefixed-keys", *notes])


@pytest.mark.parametrize("path", [".", "prod/kustomization.yaml"])
def test_required_field_removed_by_an_overlay_is_reported(usher, kustomize, path):
    write_base(POLICY)
    patch = inline_patch("ResponderPolicy", "- {op: remove, path: /spec/wait/atMost}")
    write({"prod/kustomization.yaml": OVERLAY + patch})
    code, found, report = validate(usher, path)
    assert (code, found) == (1, ["prod/kustomization.yaml:1 error required-fields"])
    assert report["findings"][0]["object"]["name"] == "prod-db"


def test_base_that_flux_also_deploys_must_be_valid(usher, kustomize):
    write_base(INCOMPLETE_POLICY, "apps")
    write({"flux.yaml": FLUX, "prod/patch.yaml": POLICY_PATCH})
    write({"prod/kustomization.yaml": "resources: [../apps]\npatches: [{path: patch.yaml}]"})
    assert validate(usher, ".")[:2] == (1, ["apps/db.yaml:6 error required-fields"])


@pytest.mark.parametrize(
    "application",
    [
        FLUX.replace("./apps,", "./apps, components: [../c],"),
        (
            "apiVersion: argoproj.io/v1alpha1\nkind: Application\n"
            "spec: {source: {path: apps, kustomize: {components: [../c]}}}"
        ),
    ],
)
def test_components_of_flux_and_argo_cd_are_applied(usher, kustomize, application):
    write_base(POLICY, "apps")
    patch = inline_patch("ResponderPolicy", "- {op: remove, path: /spec/wait/atMost}")
    write({"app.yaml": application, "c/kustomization.yaml": COMPONENT + patch})
    assert validate(usher, ".")[:2] == (1, ["app.yaml:1 error required-fields"])


def test_invalid_value_set_by_a_patch_is_reported(usher, with_and_without_kustomize):
    write_base(POLICY)
    write_overlay(POLICY_PATCH.replace("1h", "soon"))
    code, _, report = validate(usher, "prod/patch.yaml")
    assert code == 1
    assert [(f["file"], f["field"]) for f in report["findings"] if not f["unchecked"]] == [
        ("prod/patch.yaml", "spec.wait.atMost")
    ]


def test_unnamed_and_excluded_files_are_not_reported(usher, kustomize):
    write({"a/kustomization.yaml": "resources: [bad.yaml, db.yaml]"})
    write({"a/bad.yaml": INVALID_DEPLOYMENT, "a/db.yaml": POLICY})
    assert validate(usher, "a/db.yaml")[:2] == (0, [])
    assert validate(usher, "--exclude", "bad.yaml", "a")[:2] == (0, [])


def test_old_directory_is_built_too(usher, kustomize):
    pod = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: db\n  labels: {a: b}\n"
    for tree, priority in (("old", "11000"), ("new", "12000")):
        annotation = f"usher.dev/eviction-responders: {VALID.replace('11000', priority)}"
        write_base(pod, f"{tree}/base")
        write_overlay(f"{pod}  annotations: {{{annotation}}}\n", f"{tree}/prod")
    assert validate(usher, "--old", "old", "old")[0] == 0
    code, _, report = validate(usher, "--old", "old", "new")
    assert (code, [f["rule"] for f in report["findings"]]) == (1, ["fixed-pod-responders"])


@pytest.mark.parametrize(
    "reference",
    [
        "resources: [URL]",
        "Components: [URL]",
        "patches: [{path: URL}]",
        "patchesStrategicMerge: [URL]",
        "configMapGenerator: [{name: a, files: [key=URL]}]",
        "openapi: {path: URL}",
        "transformers: [plugin.yaml]",
    ],
)
def test_remote_files_are_not_fetched(usher, kustomize, tmp_path, reference):
    requests = []

    class Handler(SimpleHTTPRequestHandler):
        def log_message(self, *_):
            requests.append(self.path)

    with HTTPServer(("127.0.0.1", 0), partial(Handler, directory=tmp_path)) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/a.yaml"
        plugin = f"apiVersion: builtin\nkind: PatchTransformer\nmetadata: {{name: a}}\npath: {url}"
        write_base(POLICY)
        write({"base/plugin.yaml": plugin, "prod/kustomization.yaml": OVERLAY})
        write({"base/kustomization.yaml": f"bases: [db.yaml]\n{reference.replace('URL', url)}"})
        code, _, report = validate(usher, ".")
        server.shutdown()
    assert (code, requests) == (0, [])
    may_be_literal = "key=" in reference
    reason = "file needs the network" if may_be_literal else f"it needs {url} from the network"
    assert reason in report["notices"][0]


def test_kustomize_plugins_are_not_run(usher, kustomize):
    write({"kustomization.yaml": "resources: [db.yaml]\ngenerators: [g.yaml]", "db.yaml": POLICY})
    write({"g.yaml": "apiVersion: viaduct.ai/v1\nkind: ksops\nmetadata: {name: a}\n"})
    assert "it needs the plugin ksops" in validate(usher, ".")[2]["notices"][0]


def test_validate_lists_the_files_that_it_skips(usher, no_kustomize):
    left_out = {
        "app/broken.yaml": "apiVersion: v1\nkind: [",
        "app/config.json": "{}",
        "app/template.yaml": DEPLOYMENT + "{{ end }}",
        "playbook.yaml": "kind: {{ kind }}\n{% if a %}\n",
        "tsconfig.json": '{\n  /* see: docs */\n  "a": 1, // b\n  "c": 2\n}',
    }
    generator = "configMapGenerator: [{name: a, files: [broken.yaml, key=config.json]}]"
    write(left_out | {"db.yaml": POLICY, "app/kustomization.yaml": generator})
    code, found, report = validate(usher, ".")
    assert (code, found, report["leftOut"]) == (0, [], list(left_out))
    text = usher("validate", ".").stderr
    assert [name for name in left_out if name not in text] == []
    assert usher("validate", "tsconfig.json").exit_code == 2


@pytest.mark.parametrize(("text", "code"), [(DEPLOYMENT, 0), (POLICY, 2)])
def test_unparsable_manifest_in_a_directory_fails_if_it_mentions_usher(usher, text, code):
    write({"db.yaml": text + "a: ["})
    assert usher("validate", ".").exit_code == code


def test_old_pod_with_braces_in_a_value_is_not_a_template(usher):
    pod = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: db\n  annotations: {a: '{{ b }}'}\n"
    new = pod.replace("a: '{{ b }}'", f"usher.dev/eviction-responders: {VALID}")
    write({"old/db.yaml": pod, "old/a.json": "{ // a", "new/db.yaml": new})
    code, found, _ = validate(usher, "--old", "old", "new")
    assert (code, found) == (1, ["new/db.yaml:5 error fixed-pod-responders"])


def test_named_chart_template_is_unchecked(usher):
    write({"c/Chart.yaml": "name: c", "c/templates/db.yaml": "{{- if .Values.a }}\n" + POLICY})
    code, found, _ = validate(usher, "c/Chart.yaml", "c/templates/db.yaml")
    assert (code, found) == (0, ["c/templates/db.yaml:2 note checked-mentions"])


def test_variable_that_flux_deploys_is_unchecked_only_if_flux_substitutes_variables(usher):
    write({"apps/db.yaml": POLICY.replace("10m", "${WAIT}")})
    write({"flux.yaml": FLUX.replace(", postBuild: {substitute: {WAIT: 1h}}", "")})
    assert validate(usher, "apps")[0] == 1
    write({"flux.yaml": FLUX.replace("substitute: {WAIT: 1h}", "substituteFrom: [{name: a}]")})
    code, _, report = validate(usher, "apps")
    assert (code, [f["message"] for f in report["findings"]]) == (
        0,
        ["unchecked: Flux substitutes a variable in this value"],
    )
    write({"apps/db.yaml": INCOMPLETE_POLICY.replace("5m", "${WAIT}")})
    assert validate(usher, "apps")[0] == 1


def test_encrypted_value_is_unchecked(usher):
    secret = "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]"
    write({"db.yaml": POLICY.replace("10m", secret) + f"sops:\n  mac: {secret}\n"})
    code, _, report = validate(usher, "db.yaml")
    assert (code, [f["message"] for f in report["findings"]]) == (
        0,
        ["unchecked: SOPS has encrypted this value"],
    )


def test_own_charts_are_valid(usher, kustomize):
    code, _, report = validate(usher, Path(__file__).parents[3] / "charts")
    assert (code, report["summary"]["warnings"]) == (0, 0)
