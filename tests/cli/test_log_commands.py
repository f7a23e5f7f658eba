"""No file name or message becomes a command in the log of a CI job."""

import json
import re

import pytest

from cli.forecast.report.building import build_report
from cli.terminal.log_lines import inert_lines
from tests.cli.check.printing import printed
from tests.cli.conftest import NOW
from tools.bench.large_inputs import dump
from tools.generate.check_scene import cluster

COMMAND = re.compile(r"^\s*::|##\w*\[", re.MULTILINE)
TEXT = "::error::a ##[error]b"


@pytest.mark.parametrize("command", ["audit", "status -f", "plan", "nodes", "replay", "restore"])
@pytest.mark.parametrize("content", [None, "", '{"now": 1}\n', "a: ["])
def test_file_name_is_no_command(usher, tmp_path, monkeypatch, command, content):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBECONFIG", "missing")
    if content is not None:
        (tmp_path / TEXT).write_text(content)
    run = usher(*command.split(), TEXT)
    assert "error]b" in run.stdout + run.stderr or content is not None
    assert not COMMAND.search(f"{run.stdout}\n{run.stderr}")


@pytest.mark.parametrize("command", ["status -f", "status -o json -f", "plan"])
@pytest.mark.parametrize("environment", [{}, {"FORCE_COLOR": "1", "TERM": "xterm"}])
def test_message_in_a_dump_is_no_command(usher, command, environment):
    value = json.loads(dump(1))
    value["items"][-1]["status"] = {
        "targetResponders": [{"name": "acme.io/a", "priority": 5000, "state": "Active"}],
        "responders": [{"name": "acme.io/a", "startTime": NOW, "message": TEXT}],
    }
    run = usher(*command.split(), "-", "--now", NOW, stdin=json.dumps(value), env=environment)
    output = re.sub(r"\x1b\[[\d;]*m", "", run.stdout)
    assert "error]b" in output or command == "plan"
    assert not COMMAND.search(output)


def test_wrapped_line_of_a_check_is_no_command():
    text = printed(build_report(cluster(unchecked={" ".join([TEXT] * 20): ""})))
    assert "error]b" in text
    assert not COMMAND.search(text)


def test_json_keeps_its_value():
    value = {TEXT: [TEXT, "\u2028", "\\##[a]"]}
    text = inert_lines(json.dumps(value, indent=2, ensure_ascii=False))
    assert (json.loads(text), COMMAND.search(text)) == (value, None)


@pytest.mark.parametrize("output", ["json", "sarif"])
def test_report_on_standard_output_has_no_command(usher, output):
    annotations = {"usher.dev/eviction-responders": json.dumps([{"name": TEXT, "priority": 5000}])}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a", "annotations": annotations}}
    run = usher("validate", "-o", output, "-", stdin=json.dumps(pod))
    assert TEXT in json.dumps(json.loads(run.stdout))
    assert not COMMAND.search(run.stdout)
