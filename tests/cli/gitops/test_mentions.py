"""Each mention of Usher's API is judged, or listed as unchecked with its file and line."""

import json
import os
import random
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
import yaml

from cli.validation.repository import scan
from cli.validation.repository.tree import Tree
from tests.builders import gitops_objects
from tests.builders.repositories import (
    DEPLOYMENT,
    INCOMPLETE_POLICY,
    INVALID_DEPLOYMENT,
    POLICY,
    POLICY_PATCH,
    VALID,
    inline_patch,
    write_base,
)
from tests.cli.gitops.runs import FLAG, HOOK, ONLY_ERRORS, printed_flags, validate, write
from tests.cli.gitops.wrappers import ANNOTATION, draw_file

COUNT = int(os.environ.get("USHER_WRAPPERS", "150"))
RESERVED = [{"name": "acme.io/drain", "priority": 500}]
CRD = """\
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.acme.io}
spec:
  versions:
  - schema:
      openAPIV3Schema:
        required: [evictionResponders]
        properties:

          evictionResponders: {type: array, description: See lifecycle.k8s.io/v1alpha1.}
"""


def plant(seed, *, is_valid):
    name, content = draw_file(random.Random(seed), is_valid=is_valid)
    write({name: "", "chart/Chart.yaml": "name: chart"})
    Path(name).write_bytes(content)
    return name


def unchecked(usher, *arguments):
    """Return the places of the notes of a run that fails only with the flag."""
    code, _, report = validate(usher, *(arguments or ["."]))
    places = [f"{each['file']}:{each['line']}" for each in report["findings"] if each["unchecked"]]
    with_flag = validate(usher, FLAG, *(arguments or ["."]))[0]
    assert (code, with_flag) == (0, 1 if places else 0), report
    return places


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(COUNT))
def test_invalid_value_in_any_wrapper_fails_and_its_file_is_named(usher, seed):
    name = plant(seed, is_valid=False)
    run = usher("validate", ".")
    assert run.exit_code in (1, 2), Path(name).read_bytes()
    assert name in run.stdout
    assert name in usher("validate", ONLY_ERRORS, ".").stdout


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(COUNT))
def test_valid_value_in_any_wrapper_is_no_error(usher, seed):
    name = plant(seed, is_valid=True)
    run = usher("validate", ONLY_ERRORS, ".")
    assert run.exit_code == 0, (run.stdout, Path(name).read_bytes())


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(COUNT))
def test_printed_flags_pass_a_valid_value_in_any_wrapper_and_hide_no_error(usher, seed):
    name = plant(seed, is_valid=True)
    flags = printed_flags(usher("validate", FLAG, "."))
    assert validate(usher, FLAG, *flags, ".")[0] == 0, Path(name).read_bytes()
    assert validate(usher, *HOOK, FLAG, *flags, name)[0] == 0, Path(name).read_bytes()

    Path(name).write_bytes(draw_file(random.Random(seed), is_valid=False)[1])
    flags += printed_flags(usher("validate", FLAG, *flags, "."))
    without_flags = validate(usher, ".")[:2]
    assert validate(usher, FLAG, *flags, ".")[:2] == without_flags
    assert validate(usher, *HOOK, name)[:2] == without_flags


def test_each_mention_is_listed_on_its_line(usher):
    script = (
        f"data:\n  run.sh: |\n    set -e\n    cat <<EOF\n    {POLICY.splitlines()[0]}\n    EOF\n"
    )
    write(
        {
            "a.yaml": script,
            "b.yaml": f"{POLICY}---\n{{{{ if .a }}}}\n{POLICY}",
            "main.tf": "a = 1\neviction_responders {}\n\n"
            r"name = usher\\.dev/eviction-responders",
        }
    )
    assert unchecked(usher) == ["a.yaml:5", "b.yaml:11", "main.tf:2", "main.tf:4"]


def test_directory_needs_no_manifest_if_it_has_a_mention(usher):
    write({"a/policy.jsonnet": POLICY, "b/other.jsonnet": "{}"})
    assert unchecked(usher, "a") == ["a/policy.jsonnet:1"]
    assert usher("validate", "b").exit_code == 2


def test_prose_and_what_is_never_applied_are_not_listed(usher):
    applied = {"kubectl.kubernetes.io/last-applied-configuration": INVALID_DEPLOYMENT}
    owner = {"apiVersion": "usher.dev/v1alpha1", "kind": "ResponderPolicy", "name": "db"}
    metadata = {"name": "a", "annotations": applied, "ownerReferences": [owner]}
    write(
        {
            "README.md": POLICY,
            "binary": f"\0{POLICY}",
            "comments.yaml": f"# {ANNOTATION}\n{POLICY.rstrip()} # evictionResponders\n",
            "values.yaml.gotmpl": f"a: {{{{ .a }}}}  # {ANNOTATION}",
            "crd.yaml": CRD,
            "chart/Chart.yaml": "name: chart",
            "chart/templates/crd.yaml": f"{{{{ if .Values.crds }}}}\n{CRD}{{{{ end }}}}",
            "dump.json": json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": metadata}),
            "removal.yaml": f"podAnnotations: {{{ANNOTATION}: null}}",
            "legacy/policy.cue": POLICY,
            ".git/policy": POLICY,
        }
    )
    assert validate(usher, FLAG, "--exclude", "legacy", ".")[:2] == (0, [])


def test_report_of_an_earlier_run_is_no_input(usher):
    write({"db.yaml": POLICY, "usher.sarif": ANNOTATION})
    assert usher("validate", FLAG, "-o", "sarif=usher.sarif", ".").exit_code == 0


def test_mention_is_found_at_any_offset_of_a_long_line(usher, monkeypatch):
    monkeypatch.setattr(scan, "_PIECE", 128)
    files = {f"{n}.txt": f"a\n{'x' * n} {ANNOTATION} {'x' * 300}" for n in range(7960, 8200, 7)}
    write(files | {"db.yaml": POLICY})
    assert unchecked(usher) == [f"{name}:2" for name in files]


def test_mention_in_deeply_nested_strings_is_unchecked(usher):
    levels = "".join(f"{' ' * level}a: |\n" for level in range(200))
    write({"a.yaml": f"{levels}{' ' * 200}evictionResponders: []\n"})
    assert validate(usher, FLAG, ".")[:2] == (1, ["a.yaml:1 note checked-mentions"])


def test_notes_of_one_file_are_limited(usher):
    write({"a.log": f"{ANNOTATION}\n" * 500})
    findings = validate(usher, ".")[2]["findings"]
    assert len(findings) == 100
    assert findings[-1]["message"].endswith("later lines are not listed")


def test_link_out_of_the_repository_is_unchecked(usher, monkeypatch):
    write({"outside.yaml": INVALID_DEPLOYMENT, "repository/.git/HEAD": ""})
    monkeypatch.chdir("repository")
    Path("link.yaml").symlink_to("../outside.yaml")
    assert unchecked(usher) == ["link.yaml:1"]
    assert usher("validate", "link.yaml").exit_code == 1


@pytest.mark.parametrize("flags", [[], [ONLY_ERRORS]])
def test_every_format_shows_what_is_unchecked(usher, flags):
    write({"db.yaml": POLICY, "a.cue": f"\n{POLICY}"})

    def output(name):
        return usher("validate", *flags, "-o", name, ".").stdout

    assert output("text").startswith("a.cue:2:1: note: unchecked: ")
    assert output("text").endswith(", 1 unchecked\n")
    assert json.loads(output("json"))["summary"]["unchecked"] == 1
    assert output("github").startswith(f"::{'notice' if flags else 'error'} file=a.cue,line=2,")
    (result,) = json.loads(output("sarif"))["runs"][0]["results"]
    assert (result["ruleId"], result["level"]) == ("checked-mentions", "note" if flags else "error")
    case = ET.fromstring(output("junit")).find(".//testcase[@classname='a.cue']")
    assert "a.cue:2:1: unchecked" in case.find("system-out" if flags else "failure").text


def test_repository_without_usher_gets_three_lines_at_most(usher):
    write({f".{n}/a.yaml": "" for n in range(9)} | {".git/HEAD": "", "a.yaml": "a: b"})
    write({"b.yaml": "{{ a }}: b", "kustomization.yaml": "configMapGenerator: [{files: [a.yaml]}]"})
    run = usher("validate", FLAG, ".")
    summary, warning, left_out = (run.stdout + run.stderr).splitlines()
    assert (run.exit_code, summary.endswith("1 warning, 1 skipped, 11 left out")) == (0, True)
    assert warning.startswith("warning: nothing was validated")
    assert left_out == "left out: .0, .1, .2, .3, .4 and 6 more (see -o json)"


@pytest.mark.parametrize(
    "document",
    [
        {"kind": "Database", "spec": {"podTemplate": {"spec": {"evictionResponders": RESERVED}}}},
        {
            "patch": json.dumps(
                [{"op": "add", "path": "/spec/evictionResponders", "value": RESERVED}]
            )
        },
        [{"op": "add", "path": "/spec/evictionResponders/-", "value": RESERVED[0]}],
        {"data": {"pod.yaml": yaml.safe_dump({"spec": {"evictionResponders": RESERVED}})}},
    ],
)
def test_native_list_is_judged_anywhere(usher, document):
    write({"a.yaml": json.dumps(document)})
    assert validate(usher, ".")[:2] == (1, ["a.yaml:1 error unreserved-priorities"])
    write({"a.yaml": json.dumps(document).replace("500", "10000")})
    assert validate(usher, FLAG, "--fail-on-warnings", ".")[:2] == (0, [])


@pytest.mark.parametrize(
    "pod",
    [
        {"metadata": {"annotations": {ANNOTATION: "?*"}}, "spec": {"containers": [{"name": "*"}]}},
        {"spec": {"evictionResponders": [{"name": "acme.io/*"}], "containers": []}},
        {"spec": {"evictionResponders": [{"priority": ">=1000"}]}},
    ],
)
def test_pattern_of_a_policy_engine_is_unchecked(usher, pod):
    write({"a.yaml": json.dumps({"kind": "ClusterPolicy", "spec": {"rules": [{"pattern": pod}]}})})
    assert unchecked(usher) == ["a.yaml:1"]


@pytest.mark.parametrize(
    "text",
    [
        POLICY.replace("10m", "'{{ .wait }}'").replace("5m", "soon"),
        POLICY.replace("app: db", "app: '*'"),
        POLICY.replace("db}", "'{{ .name }}'}", 1) + "\ta: b",
        f"{{{{ if .a }}}}\n---\n{INCOMPLETE_POLICY}",
        f"{INCOMPLETE_POLICY}---\nscript: |\n  #@ not a directive\n  a: #{{b}}\n",
    ],
)
def test_placeholder_excuses_no_other_error(usher, text):
    write({"a.yaml": text})
    assert usher("validate", ONLY_ERRORS, ".").exit_code in (1, 2)


@pytest.mark.parametrize(
    "text",
    [
        POLICY.replace("10m", "'{{ .a }}'"),
        POLICY + "{% endif %}",
        POLICY + "{{ else }}\n    minAge: 1m\n",
    ],
)
def test_template_fails_if_it_is_piped_or_deployed_without_rendering(usher, text):
    write({"app/db.yaml": text})
    assert unchecked(usher)
    assert usher("validate", ONLY_ERRORS, "-", stdin=text).exit_code in (1, 2)
    write({"argo.yaml": json.dumps(gitops_objects.application("db", path="app"))})
    assert usher("validate", ONLY_ERRORS, ".").exit_code in (1, 2)


def test_function_call_in_place_of_an_annotation_is_unchecked(usher):
    call = {"fn::toJSON": [{"name": "acme.io/drain", "priority": 10000}]}
    pod = {"metadata": {"annotations": {ANNOTATION: call}}, "spec": {"containers": [{"name": "a"}]}}
    program = {"resources": {"db": {"properties": {"spec": {"template": pod}}}}}
    write({"program.yaml": json.dumps(program)})
    assert unchecked(usher) == ["program.yaml:1"]


def test_variable_that_flux_has_no_value_for_is_unchecked(usher):
    flux = gitops_objects.flux("app", "app", postBuild={"substitute": {"A": "a"}})
    write({"flux.yaml": json.dumps(flux), "app/db.yaml": POLICY.replace("10m", "10m${B}")})
    assert unchecked(usher) == ["app/db.yaml:1"]


@pytest.mark.usefixtures("standalone_kustomize")
class TestWithKustomize:
    def test_patch_is_judged_by_its_build_or_else_unchecked(self, usher):
        write_base(POLICY, "app")
        flux = gitops_objects.flux("app", "app", patches=[{"patch": POLICY_PATCH}])
        write({"flux.yaml": json.dumps(flux)})
        assert unchecked(usher) == []
        write({"flux.yaml": json.dumps(flux).replace("./app", "./in-another-repository")})
        assert unchecked(usher) == ["flux.yaml:1"]

    @pytest.mark.parametrize(
        ("patch", "place"),
        [
            ("patches: [{path: patch.yaml}]", "prod/patch.yaml:5"),
            (
                inline_patch("ResponderPolicy", "- {op: remove, path: /spec/wait/atMost}"),
                "prod/kustomization.yaml:1",
            ),
        ],
    )
    def test_error_of_a_patch_that_an_overlay_corrects_is_unchecked(self, usher, patch, place):
        write_base(POLICY)
        write({"prod/kustomization.yaml": f"resources: [../base]\n{patch}"})
        if "patch.yaml" in patch:
            write({"prod/patch.yaml": POLICY_PATCH.replace("1h", "soon")})
        overlay = "resources: [../prod]\n" + inline_patch("ResponderPolicy", POLICY_PATCH)
        write({"canary/kustomization.yaml": overlay})
        assert unchecked(usher) == [place]

    def test_listed_file_is_judged_whatever_its_name(self, usher):
        valid = DEPLOYMENT.replace("team: shop", f"{ANNOTATION}: {VALID}")
        write({"kustomization.yaml": "resources: [.a/db.txt]", ".a/db.txt": valid})
        assert unchecked(usher) == []
        write({".a/db.txt": valid.replace("11000", "${P}")})
        assert unchecked(usher) == [".a/db.txt:8"]

    @pytest.mark.parametrize("generator", ["configMapGenerator", "secretGenerator"])
    def test_script_that_a_generator_copies_is_unchecked_once(self, usher, generator):
        write({"kustomization.yaml": f"{generator}: [{{name: a, files: [a.sh]}}]", "a.sh": POLICY})
        assert unchecked(usher) == ["a.sh:1"]


@pytest.mark.parametrize(
    "generator", [{"files": [{"path": "apps/*/a.json"}]}, {"directories": [{"path": "apps/*"}]}]
)
def test_application_sets_with_the_same_path_look_it_up_once(usher, monkeypatch, generator):
    lookups = []
    for name in ("resolve", "places_ending_in"):
        real = getattr(Tree, name)
        monkeypatch.setattr(Tree, name, lambda *a, real=real: lookups.append(a) or real(*a))
    write({f"apps/{number}/db.yaml": POLICY for number in range(5)})
    counts = []
    for sets in (1, 10):
        for number in range(sets):
            found = gitops_objects.application_set(
                f"a{number}", {"git": generator}, path="{{path}}"
            )
            write({f"argo/{number}.yaml": json.dumps(found)})
        lookups.clear()
        assert validate(usher, ".")[:2] == (0, [])
        counts.append(len(lookups))
    assert counts[0] == counts[1] > 0
