"""``usher crds``: what comes out is what ``cli.crd`` defines, for every reader."""

import json

import yaml

from cli.crd import definitions, policy_definitions
from cluster.files.documents import Document, read_documents
from tests.cli.conftest import Usher


def test_yaml_output_parses_to_the_crds_by_kubectls_rules(usher: Usher) -> None:
    text = usher("crds").stdout
    documents = list(read_documents("crds.yaml", text.encode()))
    values = [part.value for part in documents if isinstance(part, Document) and not part.problems]
    assert values == json.loads(json.dumps(definitions()))
    assert "&id" not in text


def test_yaml_output_parses_to_the_crds_with_pyyaml(usher: Usher) -> None:
    values = list(yaml.safe_load_all(usher("crds").stdout))
    assert values == json.loads(json.dumps(definitions()))


def test_json_output_is_one_list_of_the_crds(usher: Usher) -> None:
    document = json.loads(usher("crds", "-o", "json").stdout)
    assert (document["apiVersion"], document["kind"]) == ("v1", "List")
    assert document["items"] == json.loads(json.dumps(definitions()))


def test_native_mode_prints_only_ushers_own_crds(usher: Usher) -> None:
    values = list(yaml.safe_load_all(usher("crds", "--mode", "native").stdout))
    assert values == json.loads(json.dumps(policy_definitions()))
    assert len(values) == 3
