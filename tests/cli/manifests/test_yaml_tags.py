"""Usher reads tags and other unusual YAML as the real kubectl and Helm do."""

import os
import subprocess
from pathlib import Path

import pytest
import yaml

from cluster.files.documents import read_documents
from tests.cli.gitops.runs import FLAG, POLICY, RESPONDERS, validate, with_reserved_priority, write
from tests.cli.gitops.wrappers import ANNOTATION
from tools.controlplane import binary_path

READABLE = [
    *[
        "{!!merge <<: {a: 1}, b: 2}",
        '{!!merge "<<": [{a: 1}, {a: 2}]}',
        "{!!str <<: a}",
        "{<<: []}",
    ],
    *[
        "!!int '12'",
        "!!int 0x1e",
        "!!float 1",
        "!!float '1.5'",
        "!!bool 'yes'",
        "!!null ''",
        "!!str 1",
    ],
    *[
        "!!binary aGk=",
        "!!binary |\n    aG\n    k=",
        "{!!binary aGk=: a}",
        "! 12",
        "!!merge a",
        "=",
    ],
    *["!!timestamp 2026-07-01", "!!timestamp 2026-07-01T12:00:00Z", "!<tag:yaml.org,2002:int> '1'"],
    *["!!map {a: 1}", "!!seq [1]", "!!set {a, b}", "!!omap [a: 1]", "!!str [1]", "!!map 1"],
    *["!Ref 12", "!If [a, 1]", "!!python/name:a.b ''", "{8080: a}", "[&n 1, {*n : a}]"],
    *["[&a 1, &a 2, *a]", "{<<: {a: 1}, <<: {b: 2}}", "[a:b, http://a/b]", '"a\\tb"', "a\t# b"],
]
UNREADABLE = [
    "!!int a",
    "!!int 1.0",
    "!!int true",
    "!!bool 1",
    "!!null a",
    "!!float .inf",
    "!!binary a",
    "!!timestamp a",
    "{!!merge <<: a}",
]
HEAD = "apiVersion: acme.io/v1\nkind: Values\nmetadata: {name: a}\n"


def manifest(values):
    return HEAD + "list:\n" + "".join(f"- {each}\n" for each in values)


def run(program, *arguments):
    environment = os.environ | {"KUBECONFIG": os.devnull, "HOME": str(Path.cwd())}
    command = [binary_path(program), *arguments]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


def kubectl(path):
    return run("kubectl-1.34", "label", "--local", "-o", "json", "a=b", "-f", path)


@pytest.mark.e2e
def test_values_equal_those_of_kubectl_and_helm(usher):
    write(
        {
            "Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0}",
            "templates/a.yaml": "list: {{ toJson .Values.list }}",
            "values.yaml": manifest(READABLE),
        }
    )
    (document,) = read_documents("values.yaml", manifest(READABLE).encode(), nulls=True)
    for done in (kubectl("values.yaml"), run("helm", "template", ".")):
        assert done.returncode == 0, done.stderr
        assert yaml.safe_load(done.stdout)["list"] == document.value["list"]


@pytest.mark.e2e
def test_kubectl_refuses_the_unreadable_values(usher):
    files = {f"{number}.yaml": manifest([each]) for number, each in enumerate(UNREADABLE)}
    write(files)
    errors = kubectl(".").stderr
    assert [text for name, text in files.items() if name not in errors] == []


@pytest.mark.parametrize("path", [".", "values.yaml"])
def test_responders_are_judged_beside_all_readable_values(usher, path):
    text = f"podAnnotations:\n  {ANNOTATION}: {RESPONDERS}\n{manifest(READABLE)}"
    write({"values.yaml": text})
    assert validate(usher, FLAG, path)[:2] == (0, [])
    write({"values.yaml": with_reserved_priority(text)})
    assert validate(usher, path)[:2] == (1, ["values.yaml:2 error unreserved-priorities"])


@pytest.mark.parametrize("value", UNREADABLE)
def test_value_that_does_not_fit_its_tag_is_an_error(usher, value):
    write({"db.yaml": POLICY.replace("10m", value)})
    assert validate(usher, ".")[:2] == (2, ["db.yaml:11 error json-values"])
