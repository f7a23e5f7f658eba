"""Unusual but valid input: foreign text, control characters, extreme times and many PDBs."""

import json
import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from cluster.files.documents import read_document
from drain.disruption import pdbs
from tests.builders.exported_objects import eviction, request
from tests.builders.node_dump import NOW, dump, node, pods
from tests.fakes.restore_api_server import api

CONTROLS = "x\x1b]0;title\x07\n::error::forged"
ESCAPED = r"x\x1b]0;title\x07\x0a::error::forged"


@pytest.mark.parametrize("output", ["text", "json", "junit", "github"])
@pytest.mark.slow
def test_redirected_output_is_utf8_in_a_windows_code_page(output):
    run = subprocess.run(
        [sys.executable, "-m", "cli.main", "validate", "-o", output, "-"],
        input=json.dumps(request("a", intent="é退避")).encode(),
        env=os.environ | {"PYTHONIOENCODING": "cp1252"},
        capture_output=True,
        check=False,
    )
    assert run.returncode == 1, run.stderr
    assert "é退避" in run.stdout.decode()


@pytest.mark.parametrize("name", ["config.json", "config.yaml"])
def test_json_configuration_with_a_surrogate_pair_is_accepted(usher, name):
    Path(name).write_text(json.dumps({"reason": "upgrade 🔧", "output": "json", "quiet": True}))
    run = usher("validate", "--config", name, "-", stdin="{apiVersion: v1, kind: Pod}")
    assert (run.exit_code, run.stderr) == (0, "")
    assert json.loads(run.stdout)["findings"] == []


def test_syntax_error_in_a_json_configuration_is_not_blamed_on_a_surrogate_pair(usher):
    Path("config.json").write_text('{"reason": "\\ud83d\\udd27",\n}')
    run = usher("validate", "--config", "config.json", "-")
    assert run.exit_code == 2
    assert "config.json:2: must be valid JSON: trailing comma" in run.stderr


@pytest.mark.parametrize("first", ["spec", "status"])
def test_plan_recognizes_a_json_object_whichever_key_comes_first(usher, first):
    document = request("a")
    run = usher("plan", "-", stdin=json.dumps({first: document[first]} | document))
    assert (run.exit_code, json.loads(run.stdout)["key"]) == (0, "db/a")


def test_json_scalars_are_read_as_the_text_of_a_flag():
    text = rb'{"a": "\ud83d\udd27", "b": [1.20, true, 1e3], "c": {"d": 7}, "e": null}'
    assert read_document("config.json", text, as_text=True).value == {
        "a": "🔧",
        "b": ["1.20", "true", "1e3"],
        "c": {"d": "7"},
        "e": "null",
    }


@pytest.mark.parametrize(
    ("intent", "shown"),
    [
        ("[click](https://example.com)", r"\[click\](https://example.com)"),
        ("{0}", "{{0}}"),
        ("a[0] {b}", "a[0] {b}"),
    ],
)
def test_sarif_message_has_no_link_or_placeholder(usher, intent, shown):
    run = usher("validate", "-o", "sarif", "-", stdin=json.dumps(request("a", intent=intent)))
    results = json.loads(run.stdout)["runs"][0]["results"]
    (found,) = (each for each in results if each["ruleId"] == "enum-values")
    assert f'"{shown}"' in found["message"]["text"]


def test_svg_parses_with_a_noncharacter_in_a_zone(usher):
    failed = node("a", 0)
    failed["metadata"]["labels"]["topology.kubernetes.io/zone"] = "<a\ufffe>"
    run = usher("nodes", "-o", "svg", *NOW, "-", stdin=dump([failed]))
    assert "eu-1/<a\ufffd>" in ET.fromstring(run.stdout).itertext()


@pytest.mark.parametrize(
    ("document", "status"),
    [(eviction(), 201), (request("a"), 201), (request("a"), 500)],
    ids=["left out", "created", "failed"],
)
def test_restore_escapes_names(usher, document, status):
    named = document | {"metadata": {"name": CONTROLS, "namespace": "db"}}
    with api(status):
        run = usher("restore", "--kubeconfig", "k", "-", stdin=json.dumps(named))
    assert f"db/{ESCAPED}" in run.stdout + run.stderr
    assert "\x1b" not in run.stdout + run.stderr


@pytest.mark.parametrize(
    ("flags", "origin"),
    [
        (["--simulate", "late.json"], "late.json: start"),
        (["--now", "9999-12-31T23:59:00Z"], "--now"),
    ],
)
def test_simulation_past_the_year_9999_is_bad_input(usher, flags, origin):
    Path("late.json").write_text('{"start": "9999-12-31T23:59:00Z"}')
    run = usher("nodes", *flags, "-", stdin=dump([node("a", 0)]))
    assert run.exit_code == 2
    assert f"{origin}: the simulation must end before the year 10000" in run.stderr


@pytest.mark.parametrize("output", ["text", "json", "svg"])
def test_simulation_may_end_late_in_the_year_9999(usher, output):
    events = [
        {"afterSeconds": seconds, "state": "unreachable", "zone": "eu-1/c"} for seconds in (1, 99)
    ]
    timeline = {"start": "9999-12-31T23:59:00Z", "untilSeconds": 58, "events": events}
    Path("late.json").write_text(json.dumps(timeline))
    nodes = [node("a", 0), node("b", 5), node("c", 0)]
    items = dump([*nodes, *(pod for each in nodes for pod in pods(each))])
    run = usher("nodes", "--simulate", "late.json", "-o", output, "-", stdin=items)
    assert run.exit_code == 0, run.stderr


def test_plan_matches_each_pod_against_its_own_pdb_only(usher, monkeypatch):
    def objects(number):
        name, uid = f"db-{number}", f"{number:08x}-0000-4000-8000-000000000000"
        metadata, labels = {"name": name, "namespace": "db"}, {"app": name, "team": "a"}
        wanted = request(name)
        wanted["spec"]["target"]["pod"] = {"name": name, "uid": uid}
        ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        pod = {"metadata": metadata | {"uid": uid, "labels": labels}, "status": ready}
        pdb = {
            "metadata": metadata,
            "spec": {"maxUnavailable": 0, "selector": {"matchLabels": labels}},
        }
        yield wanted
        yield {"apiVersion": "v1", "kind": "Pod", **pod}
        yield {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", **pdb}

    def count_matches(size):
        matches.clear()
        run = usher("plan", "-", stdin=dump([each for n in range(size) for each in objects(n)]))
        plans = [json.loads(line) for line in run.stdout.splitlines()]
        assert len(plans) == size
        for plan in plans:
            assert plan["key"].removeprefix("db/") in plan["blockedBy"][0]["message"]
        return len(matches)

    matches, match = [], pdbs.selector_matches
    monkeypatch.setattr(pdbs, "selector_matches", lambda *given: matches.append(1) or match(*given))
    assert count_matches(50) == 10 * count_matches(5) > 0
