"""Whatever a repository contains, a run fetches nothing and reads nothing outside it."""

import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from cli.validation.repository import build
from tests.builders import gitops_objects
from tests.builders.repositories import INVALID_DEPLOYMENT, POLICY, write_base
from tests.cli.gitops.runs import validate, write
from tests.fakes.programs.scripts import write_launcher
from tests.needs import needs_linux

SECRET = "only-outside"
OUTSIDE_POLICY = POLICY.replace("10m", SECRET)


def within(parents, fields):
    return [f"{parent}.{name}" for parent in parents.split() for name in fields.split()]


ID = "group version kind name namespace"
SELECTOR = f"{ID} annotationSelector labelSelector"
OPTIONS = "delimiter encoding"
FIELDS = [
    *["apiVersion", "kind", "namePrefix", "nameSuffix", "namespace", "buildMetadata[]"],
    *["resources[]", "bases[]", "components[]", "crds[]", "configurations[]"],
    *["generators[]", "transformers[]", "validators[]", "patchesStrategicMerge[]"],
    *["commonLabels.a", "commonAnnotations.a", "replicas[].name", "labels[].pairs.a"],
    *within("metadata", "name namespace labels.a annotations.a"),
    *within("openapi", "path version"),
    *within("labels[].fields[]", "group version kind path"),
    *within("patches[] patchesJson6902[]", "path patch"),
    *within("patches[].target patchesJson6902[].target", SELECTOR),
    *within("images[] imageTags[]", "name newName tagSuffix newTag digest"),
    *within("replacements[]", "path sourceValue source.fieldPath targets[].fieldPaths[]"),
    *within("replacements[].source", ID),
    *within("replacements[].targets[].select replacements[].targets[].reject[]", SELECTOR),
    *within("replacements[].source.options replacements[].targets[].options", OPTIONS),
    *within("vars[]", "name fieldref.fieldPath objref.apiVersion"),
    *within("vars[].objref", ID),
    *within("sortOptions", "order legacySortOptions.orderFirst[] legacySortOptions.orderLast[]"),
    *within("configMapGenerator[] secretGenerator[]", "name namespace behavior literals[]"),
    *within("configMapGenerator[] secretGenerator[]", "files[] envs[] env"),
    *within("configMapGenerator[].options secretGenerator[].options", "labels.a annotations.a"),
    *within("secretGenerator[]", "type"),
    *within("generatorOptions", "labels.a annotations.a"),
    *within("helmGlobals", "chartHome configHome"),
    *within("helmCharts[]", "name version repo releaseName namespace nameTemplate kubeVersion"),
    *within("helmCharts[]", "valuesFile additionalValuesFiles[] valuesInline.a valuesMerge"),
    *within("helmCharts[]", "apiVersions[]"),
    *within("helmChartInflationGenerator[]", "chartName chartVersion chartRepoUrl chartHome"),
    *within("helmChartInflationGenerator[]", "chartRepoName helmBin helmHome values extraArgs[]"),
    *within("helmChartInflationGenerator[]", "valuesLocal.a valuesMerge"),
    *within("helmChartInflationGenerator[]", "releaseName releaseNamespace"),
]
"""Every field with a string in Kustomize's api/types, as of 5.8."""
PLUGIN_FIELDS = {
    "PatchTransformer": ["path"],
    "PatchJson6902Transformer": ["path"],
    "PatchStrategicMergeTransformer": ["paths[]"],
    "ReplacementTransformer": ["replacements[].path"],
    "ValueAddTransformer": ["targetFilePath"],
    "ConfigMapGenerator": ["files[]", "envs[]"],
    "SecretGenerator": ["files[]", "envs[]"],
}


def nest(field, value):
    for step in reversed(field.split(".")):
        value = {step.removesuffix("[]"): [value] if step.endswith("[]") else value}
    return value


def with_field(field, value):
    document = nest(field, value)
    for generator in (
        *document.get("configMapGenerator", ()),
        *document.get("secretGenerator", ()),
    ):
        generator.setdefault("name", "a")
    return document | {"resources": ["db.yaml", *document.get("resources", ())]}


def plugin(kind, **fields):
    head = {"apiVersion": "builtin", "kind": kind, "metadata": {"name": "a"}}
    return json.dumps(head | {"target": {"name": "db"}} | fields)


@pytest.fixture
def server():
    """A loopback server that records its connections."""
    connections = []

    class Handler(BaseHTTPRequestHandler):
        def handle(self):
            connections.append(self.rfile.readline())

    with HTTPServer(("127.0.0.1", 0), Handler) as running:
        threading.Thread(target=running.serve_forever, args=(0.01,), daemon=True).start()
        running.url = f"http://127.0.0.1:{running.server_port}"
        running.connections = connections
        yield running
        running.shutdown()


@pytest.fixture
def repository(usher, standalone_kustomize, monkeypatch):
    write({"outside/policy.yaml": OUTSIDE_POLICY, "repository/.git/policy.yaml": OUTSIDE_POLICY})
    write({"outside/kustomization.yaml": "resources: [policy.yaml]", "repository/db.yaml": POLICY})
    monkeypatch.chdir("repository")


@pytest.mark.slow
def test_url_in_any_field_of_a_kustomization_is_not_fetched(usher, repository, server):
    documents = [with_field(field, f"{server.url}/a/b.yaml?ref=main") for field in FIELDS]
    for url in (f"{server.url}/a?ref=main", f"key={server.url}/a", f"{server.url}/a#\nb: c"):
        documents += [with_field(each, url) for each in FIELDS if "." not in each and "[" in each]
        for kind, fields in PLUGIN_FIELDS.items():
            listed_in = "generators[]" if kind.endswith("Generator") else "transformers[]"
            documents += [with_field(listed_in, plugin(kind, **nest(f, url))) for f in fields]
    for number, document in enumerate(documents):
        # The file "main" is what remains of the URL if it is read as KEY=FILE.
        files = {"kustomization.yaml": json.dumps(document), "db.yaml": POLICY, "main": ""}
        write({f"{number}/{name}": text for name, text in files.items()})
    assert validate(usher, ".")[2]["summary"]["files"] > 2 * len(FIELDS)
    assert server.connections == []


def test_url_that_kustomize_would_assemble_is_not_fetched(usher, repository, server):
    prefix = plugin("PrefixTransformer", prefix=f"{server.url}/", fieldSpecs=[{"path": "path"}])
    write({"t/kustomization.yaml": json.dumps({"resources": ["t.yaml"], "transformers": [prefix]})})
    write({"t/t.yaml": plugin("PatchTransformer", path="db.yaml")})
    write({"kustomization.yaml": "resources: [db.yaml]\ntransformers: [t]"})
    assert "it changes the configuration of a plugin" in usher("validate", ".").stderr
    assert server.connections == []


@pytest.mark.parametrize("field", ["resources[]", "patchesStrategicMerge[]"])
@pytest.mark.parametrize(
    "path",
    [
        "../outside/policy.yaml",
        "OUTSIDE/policy.yaml",
        "link/policy.yaml",
        ".git/policy.yaml",
        "a\nb/" + "../" * 30 + "OUTSIDE/policy.yaml",
        "{a/" + "../" * 30 + "OUTSIDE/policy.yaml",
        "a\0/" + "../" * 30 + "OUTSIDE/policy.yaml",
    ],
)
def test_kustomize_gets_no_file_from_outside(usher, repository, field, path):
    Path("link").symlink_to("../outside")
    path = path.replace("OUTSIDE", str(Path("../outside").resolve()))
    write({"db.yaml": POLICY.replace("name: db", "name: other") if "res" in field else POLICY})
    write({"kustomization.yaml": json.dumps(with_field(field, path))})
    run = usher("validate", ".")
    assert "not built" in run.stderr
    assert SECRET not in run.stdout + run.stderr


@pytest.mark.parametrize(
    "arguments", [".", "argo.yaml", "--old app db.yaml", "--as a --rbac app ."]
)
@pytest.mark.parametrize("name", ["policy.yaml", "kustomization.yaml"])
def test_link_out_of_the_repository_is_not_read(usher, repository, monkeypatch, arguments, name):
    write(
        {"argo.yaml": json.dumps(gitops_objects.application("a", path="app")), "app/a.yaml": "a: b"}
    )
    Path("app", name).symlink_to(f"../../outside/{name}")
    opened = []
    monkeypatch.setattr(
        "builtins.open",
        lambda path, *rest, real=open, **options: (
            opened.append(os.path.realpath(path)) or real(path, *rest, **options)
        ),
    )
    run = usher("validate", *arguments.split())
    assert SECRET not in run.stdout + run.stderr
    assert opened
    assert [each for each in opened if Path(each).parent.name == "outside"] == []


def test_links_within_the_repository_are_built(usher, repository):
    write_base(POLICY, "shared/base")
    write({"shared/patch.yaml": "- {op: remove, path: /spec/wait/atMost}"})
    patches = "patches: [{path: patch.yaml, target: {name: db}}]"
    write({"prod/kustomization.yaml": f"resources: [base]\n{patches}"})
    Path("prod/base").symlink_to("../shared/base")
    Path("prod/patch.yaml").symlink_to("../shared/patch.yaml")
    assert validate(usher, ".")[:2] == (1, ["prod/kustomization.yaml:1 error required-fields"])


def test_pipe_in_a_directory_is_left_out_and_is_not_opened(usher, repository):
    os.mkfifo("pipe.yaml")
    os.mkfifo("pipe.txt")
    code, found, report = validate(usher, ".")
    assert (code, found, report["leftOut"]) == (0, [], ["pipe.yaml"])


def aliases(levels):
    lines = (f"x{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 9)}]\n" for n in range(1, levels))
    return "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\nx0: &a0 [a]\n" + "".join(lines)


def fake_kustomize(monkeypatch, script):
    write_launcher(Path("../bin/kustomize"), sys.executable, "-c", script)
    monkeypatch.setenv("PATH", str(Path("../bin").resolve()))


@pytest.mark.parametrize(("levels", "code", "is_run"), [(2, 0, True), (11, 2, False)])
def test_file_beyond_a_limit_does_not_reach_kustomize(
    usher, repository, monkeypatch, levels, code, is_run
):
    fake_kustomize(monkeypatch, "open('../ran', 'w')")
    write({"kustomization.yaml": "resources: [db.yaml, a.yaml]", "a.yaml": aliases(levels)})
    run = usher("validate", ".", "a.yaml")
    assert (run.exit_code, Path("../ran").exists()) == (code, is_run)


def test_build_past_the_time_limit_is_an_error(usher, repository, monkeypatch):
    fake_kustomize(monkeypatch, "import signal; signal.pause()")
    monkeypatch.setattr(build, "_TIMEOUT_SECONDS", 0.1)
    write({"kustomization.yaml": "resources: [db.yaml]"})
    run = usher("validate", ".")
    assert run.exit_code == 2
    assert "kustomization.yaml:1:1: error: not built: Kustomize did not finish in" in run.stdout


@pytest.mark.slow
@needs_linux("prlimit")
def test_build_past_the_memory_limit_is_an_error(usher, repository, monkeypatch):
    monkeypatch.setattr(build, "_MEMORY_MIB", 256)
    patches = [{"patch": aliases(11), "target": {"name": "db"}}]
    write({"kustomization.yaml": json.dumps({"resources": ["db.yaml"], "patches": patches})})
    run = usher("validate", ".")
    assert run.exit_code == 2, run.stderr
    assert "error: not built: Kustomize needs more than 256 MiB of memory" in run.stdout


@pytest.mark.parametrize("output", ["text", "github"])
@pytest.mark.parametrize("name", ["::warning::x", " ::error::x", "a\n::error::x", "##[error]x"])
def test_file_name_is_no_command_for_a_ci_runner(usher, name, output):
    write({f"{name}.yaml": INVALID_DEPLOYMENT, f".{name}/a.yaml": ""})
    run = usher("validate", "-o", output, ".")
    assert run.exit_code == 1
    for line in (run.stdout + run.stderr).splitlines():
        if not line.startswith(("::error file=", "::notice::")):
            assert not line.lstrip().startswith("::")
            assert "##[" not in line
