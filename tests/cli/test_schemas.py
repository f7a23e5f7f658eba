"""The published JSON Schemas are current, and agree with the commands."""

import json

import jsonschema_rs
import pytest
import yaml

from tools.generate.schemas import FOLDER, schemas


def published(name):
    return json.loads((FOLDER / name).read_text())


def test_published_schemas_are_current():
    for name, schema in schemas().items():
        assert jsonschema_rs.meta.is_valid(schema)
        assert published(name) == schema, "run 'make docs'"


@pytest.mark.parametrize(
    ("text", "valid"),
    [
        ("{port: 443, timeout: 5s, bind: [a, b], tls-min-version: 1.3, offline: true}", True),
        ("{enforce: {first-sync: deny}, request-ttl: 3600}", True),
        ("enforce-in: {team-a: {first-sync: deny}}", True),
        ("enforce-in: {team-a: deny}", False),
        ("prot: 443", False),
        ("port: 65536", False),
        ("unhealthy-zone-threshold: 0", False),
        ("gate: closed", False),
        ("timeout: [1s]", False),
    ],
)
def test_configuration_schema_agrees_with_the_reader(usher, tmp_path, text, valid):
    (tmp_path / "config.yaml").write_text(text)
    assert (usher("version", "--config", "config.yaml").stderr == "") == valid
    assert jsonschema_rs.is_valid(published("config.json"), yaml.safe_load(text)) == valid


def test_the_documented_configuration_is_valid(usher, tmp_path):
    text = (FOLDER.parent / "file-formats.md").read_text().split("```")[1].removeprefix("yaml")
    (tmp_path / "config.yaml").write_text(text)
    run = usher("version", "--config", "config.yaml")
    assert (run.exit_code, run.stderr) == (0, "")
    assert jsonschema_rs.is_valid(published("config.json"), yaml.safe_load(text))
