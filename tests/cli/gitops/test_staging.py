"""What Kustomize builds by itself is also built from the staged copy."""

import json
import subprocess
from pathlib import Path

import pytest
import yaml

from cli.validation.repository import build
from cli.validation.repository.kustomizations import Reader
from tests.cli.gitops.runs import POLICY, validate, write

pytestmark = pytest.mark.usefixtures("standalone_kustomize")

REMOVAL = "patches: [{target: {name: db}, patch: '- {op: remove, path: /spec/wait/atMost}'}]"
BUILT = (1, ["kustomization.yaml:1 error required-fields"])


@pytest.mark.parametrize(
    ("resource", "data"), [("system:db.yaml", "logo@2x.png"), ("db@prod.yaml", "icons@2x/a.png")]
)
def test_file_name_with_a_colon_or_an_at_sign_is_local(usher, resource, data):
    generator = f"configMapGenerator: [{{name: a, files: ['a={data}']}}]"
    write(
        {
            "kustomization.yaml": f"resources: ['{resource}']\n{generator}\n{REMOVAL}",
            resource: POLICY,
            data: "a",
        }
    )
    assert validate(usher, ".")[:2] == BUILT


@pytest.mark.parametrize(
    "address", ["git@127.0.0.1:a", "git@127.0.0.1/a/b", "git::a", "ssh://127.0.0.1/a"]
)
def test_address_of_a_repository_is_remote_even_if_a_file_has_its_name(
    usher, no_kustomize, address
):
    write(
        {"kustomization.yaml": f"resources: [db.yaml, '{address}']", "db.yaml": POLICY, address: ""}
    )
    assert f"it needs {address} from the network" in usher("validate", ".").stderr


@pytest.mark.parametrize("is_inline", [False, True])
def test_unquoted_off_in_a_plugin_stays_a_string(usher, is_inline):
    plugin = (
        "# é\napiVersion: builtin\nkind: LabelTransformer\nmetadata: {name: a}\n"
        "labels: {mesh: off, on: Yes}\nfieldSpecs: [{path: metadata/labels, create: true}]\n"
    )
    entry = json.dumps(plugin) if is_inline else "plugin.yaml"
    write({"kustomization.yaml": f"resources: [db.yaml]\ntransformers: [{entry}]\n{REMOVAL}"})
    write({"db.yaml": POLICY, "plugin.yaml": plugin})
    alone = yaml.safe_load(subprocess.check_output(["kustomize", "build"]))
    (staged,) = build.Builder().build(Reader().read(Path("kustomization.yaml").resolve()))
    assert staged.manifest.value["metadata"]["labels"] == alone["metadata"]["labels"]
    assert validate(usher, ".")[:2] == BUILT
