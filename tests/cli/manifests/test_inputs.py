"""Files as users have them, and the limits of every reader."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from cli.manifests.snapshots import read_snapshot
from cli.validation.objects.patching import PatchError
from cli.validation.objects.patching.json_patch import apply_json_patch
from tests.cli.conftest import NOW
from tests.needs import needs_linux
from tools.bench.large_inputs import dump, pod

INPUTS = Path(__file__).parents[1] / "inputs"
REQUEST = (INPUTS / "request.yaml").read_text()


def findings(run):
    return [
        f"{each['line']} {each['severity']} {each['rule']}"
        for each in json.loads(run.stdout)["findings"]
    ]


@pytest.mark.parametrize(
    ("name", "code", "skipped", "expected"),
    [
        ("request.yaml", 0, 0, []),
        ("dotted-key.yaml", 0, 0, []),
        ("dotted-key-no-responders.yaml", 0, 1, []),
        ("encrypted.yml", 0, 1, ["1 warning json-values"]),
        ("helm-values.yaml", 0, 1, []),
        ("list-with-kind.yaml", 0, 1, []),
        ("priority-with-point.json", 0, 0, []),
        ("kustomization.yaml", 1, 0, ["4 error prefixed-keys", "4 error required-fields"]),
        ("operator-annotation.yaml", 1, 0, ["7 error readable-annotation"]),
        ("rollout-twice.yaml", 2, 0, ["11 error json-values"]),
    ],
)
def test_sample_manifest_gets_its_expected_findings(usher, name, code, skipped, expected):
    run = usher("validate", "--strict", "-o", "json", INPUTS / name)
    assert (run.exit_code, sorted(findings(run))) == (code, expected)
    assert json.loads(run.stdout)["summary"]["skipped"] == skipped


@pytest.mark.parametrize("key", ["m5.large", "a[0]", "a.b.c"])
def test_finding_below_an_unusual_key_has_the_right_line(usher, key):
    text = (INPUTS / "dotted-key.yaml").read_text().replace("m5.large", key)
    run = usher("validate", "-o", "json", "-", stdin=text.replace("db.acme.io/", ""))
    assert findings(run) == ["9 error prefixed-keys"]


@pytest.mark.parametrize(
    ("value", "rule"),
    [
        ("?*", "checked-mentions"),
        ("{{ responders }}", "readable-annotation"),
        ("${RESPONDERS}", "readable-annotation"),
    ],
)
def test_placeholder_in_another_kind_is_not_validated(usher, value, rule):
    text = (INPUTS / "kustomization.yaml").read_text().replace('[{"name":"bad"}]', value)
    assert findings(usher("validate", "-o", "json", "-", stdin=text)) == [f"4 note {rule}"]


def test_other_namespace_is_an_error(usher):
    run = usher("validate", "-o", "json", "-n", "other", INPUTS / "request.yaml")
    assert (run.exit_code, findings(run)) == (2, ["5 error given-namespace"])


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ((INPUTS / "no-break-space.yaml").read_bytes(), "U+00A0 NO-BREAK SPACE"),
        (f"```yaml\n{REQUEST}```\n", "code fence"),
        (f"\ufeff{REQUEST}" * 2, "the key 'apiVersion' appears twice"),
        (f"a: &a {'x' * 100_000}\nb: [{'*a,' * 1000}]", "aliases must not expand"),
        (f"---\na: &a {'x' * 32_000}\nb: [{'*a,' * 600}]\n" * 2, "aliases must not expand"),
        ("[" + "[]," * 2_100_000 + "]", "more than 4000000"),
    ],
    ids=["space", "fence", "joined", "long alias", "aliases in two documents", "tiny values"],
)
def test_invalid_input_exits_2_and_names_the_cause(usher, text, cause):
    run = usher("validate", "-", stdin=text)
    assert run.exit_code == 2
    assert cause in run.stdout


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
def test_concatenated_files_with_byte_order_marks_are_read(usher, encoding):
    snapshot = json.dumps({"now": NOW, "sync": "request", "key": "a/b"}) + "\r\n"
    assert usher("plan", "-", stdin=snapshot.encode(encoding) * 2).stderr == "2 planned\n"
    for text in (json.dumps(pod(1)), f"---\n{REQUEST}"):
        assert (
            "2 documents: 0 errors"
            in usher("validate", "-", stdin=text.encode(encoding) * 2).stdout
        )


def test_case_name_is_escaped(usher):
    assert (
        r"two\x0a::error::lines \x1b]0;title\x07" in usher("test", INPUTS / "case-name.yaml").stdout
    )


def test_all_errors_of_a_case_file_are_reported(usher):
    run = usher("test", "-", stdin="now: 5\ncases:\n- name: a\n  objekt: b\n")
    assert [line.split(": ")[:2] for line in run.stderr.removeprefix("Error: ").splitlines()] == [
        ["<stdin>:1", "now"],
        ["<stdin>:3", "cases[0].object"],
        ["<stdin>:4", "cases[0].objekt"],
    ]


@pytest.mark.parametrize("command", ["plan -", "replay --diff -", "restore --kubeconfig missing -"])
def test_empty_recording_gives_a_warning(usher, command):
    assert "<stdin> is empty" in usher(*command.split(), stdin="").stderr


@pytest.mark.parametrize("kind", ["POD", "pod", "Pod ", ""])
def test_mistyped_kind_in_a_dump_gives_a_warning(usher, kind):
    run = usher("plan", "-", stdin=dump(1).replace('"Pod"', f'"{kind}"'))
    assert f"<stdin>:1: ignoring the unknown kind '{kind}'" in run.stderr


def test_json_patch_cannot_grow_without_bound():
    with pytest.raises(PatchError, match="3 MiB"):
        apply_json_patch({"a": ["x" * 10_000]}, [{"op": "copy", "from": "/a", "path": "/a/-"}] * 12)


def test_plan_handles_one_eviction_in_a_large_dump(usher):
    run = usher("plan", "-", stdin=dump(1, pods=2500, padding=4000))
    assert (run.exit_code, run.stderr) == (0, "4 planned\n")


def test_plan_gives_the_same_results_for_a_kubectl_dump_as_for_full_snapshots(usher):
    value = json.loads(dump(4))
    items = value["items"]
    items[0]["metadata"]["uid"] = "replaced"
    items[1]["metadata"]["name"] = "renamed"
    items[-1]["spec"]["target"]["pod"]["uid"] = "predecessor"
    text = json.dumps(value)
    whole = read_snapshot("dump", text.encode())
    keys = [{"sync": sync, "key": key} for sync, key in whole.due]
    lines = "\n".join(json.dumps(whole.decode(dict) | key | {"now": NOW}) for key in keys)
    expected = usher("plan", "-", stdin=lines).stdout
    assert "pod-2-db-3" in expected
    actual = usher("plan", "--now", NOW, "-", stdin=text).stdout.splitlines()
    for key, plan, line in zip(keys, expected.splitlines(), actual, strict=True):
        assert json.loads(line) == key | json.loads(plan)


CAPPED = """
import json, resource, sys, types
from click.testing import CliRunner
from cli.main import main
resource.setrlimit(resource.RLIMIT_AS, (1_500_000_000,) * 2)
for command in sys.argv[1:]:
    result = CliRunner().invoke(types.SimpleNamespace(name="usher", main=main), command)
    print(json.dumps([result.exit_code, result.output]))
"""
READERS = (
    "validate",
    "validate request.yaml --old",
    "validate request.yaml --as a --rbac",
    "validate request.yaml --config",
    "audit",
    "test",
    "plan",
    "status -f",
    "nodes",
    "nodes request.yaml --simulate",
    "export - --kubeconfig",
)
JSON_READERS = ("replay", "restore --kubeconfig missing")


@pytest.mark.slow
@needs_linux("RLIMIT_AS and sparse files")
def test_oversized_input_to_any_command_names_the_size_limit_without_exhausting_memory(tmp_path):
    with (tmp_path / "large").open("wb") as file:
        file.truncate(3 * 10**9)
    (tmp_path / "deep").write_text("[" * 2000 + "]" * 2000)
    (tmp_path / "aliases").write_text((INPUTS / "alias-config.yaml").read_text())
    (tmp_path / "request.yaml").write_text(REQUEST)
    (tmp_path / "joined").write_text("".join(json.dumps(pod(number)) for number in range(5000)))
    expected = {"validate joined": (0, "5000 documents")}
    for reader in READERS + JSON_READERS:
        expected[f"{reader} large"] = (2, " MiB")
        expected[f"{reader} deep"] = (2, "100 levels")
        expected[f"{reader} aliases"] = (2, "1000000 values" if reader in READERS else "valid JSON")
    run = subprocess.run(
        [sys.executable, "-c", CAPPED, *expected], cwd=tmp_path, stdout=subprocess.PIPE, check=True
    )
    wrong = {}
    for (command, (code, message)), line in zip(
        expected.items(), run.stdout.splitlines(), strict=True
    ):
        actual, output = json.loads(line)
        if actual != code or message not in output:
            wrong[command] = (actual, output[:200])
    assert wrong == {}


def test_audit_of_a_dump_honors_the_namespace(usher):
    dump = (
        "apiVersion: lifecycle.k8s.io/v1alpha1\nkind: EvictionRequest\n"
        "metadata: {name: invalid, namespace: web}\n"
    )
    assert usher("audit", "-", stdin=dump).exit_code == 1
    assert usher("audit", "-n", "web", "-", stdin=dump).exit_code == 1
    assert usher("audit", "-n", "db", "-", stdin=dump).exit_code == 0
    assert usher("audit", "-n", "db", "-", stdin=dump + "---\n{").exit_code == 2
