"""``--allow-unchecked`` accepts a file's unchecked mentions, and nothing else."""

import json
import subprocess

import pytest

from tests.cli.gitops.runs import (
    FLAG,
    ONLY_ERRORS,
    POLICY,
    advice,
    printed_flags,
    validate,
    with_reserved_priority,
    write,
)
from tests.cli.gitops.wrappers import ANNOTATION
from tests.needs import NON_UTF8_NAME, can_create_file

TEMPLATE = POLICY.replace("10m", "${WAIT}")
COMPLETION = "- {op: add, path: /spec/podSelector, value: {}}"
OVERLAY = {"resources": ["../base"], "patches": [{"target": {"name": "db"}, "patch": COMPLETION}]}
ODD_NAMES = [
    *[
        "a b",
        "it's",
        '"a"',
        "$(echo a)",
        "`echo a`",
        "a;b",
        "~",
        "!a",
        "{a,b}",
        "a\\b",
        "*",
        "[ab]",
        "?",
    ],
    *["-", "--strict", "##[error]a", "a\nb", "a\u2028b", "a\x1bb", "é"],
    *([NON_UTF8_NAME] if can_create_file(NON_UTF8_NAME) else []),
]


def test_printed_flags_survive_a_shell_and_accept_only_their_files(usher):
    write(dict.fromkeys(ODD_NAMES, POLICY))
    command = f"printf '%s\\0' {advice(usher('validate', FLAG, '.'))}"
    flags = subprocess.check_output(["sh", "-c", command], encoding="utf-8").split("\0")[:-1]
    code, _, report = validate(usher, FLAG, *flags, ".")
    assert (code, report["summary"]["accepted"]) == (0, len(ODD_NAMES))
    write({"a": POLICY})
    assert advice(usher("validate", FLAG, *flags, ".")) == "--allow-unchecked a"


def test_standard_input_is_accepted_by_a_dash(usher):
    text = f"script: echo {ANNOTATION}\n---\n{POLICY}"
    flags = printed_flags(usher("validate", FLAG, "-", stdin=text))
    assert flags == ["--allow-unchecked", "-"]
    assert usher("validate", FLAG, *flags, "-", stdin=text).exit_code == 0
    assert usher("validate", FLAG, *flags, "-", stdin=with_reserved_priority(text)).exit_code == 1


@pytest.mark.parametrize(
    "policy", [TEMPLATE, POLICY.replace("  podSelector: {}\n", "")], ids=["variable", "incomplete"]
)
@pytest.mark.parametrize(
    ("folder", "path"), [(".", "./prod/"), ("prod", "."), ("base", ".."), ("/", "ROOT")]
)
def test_printed_flags_accept_a_build_from_any_directory(
    usher, standalone_kustomize, monkeypatch, tmp_path, policy, folder, path
):
    write({".git/HEAD": "", "prod/kustomization.yaml": json.dumps(OVERLAY)})
    write({"base/kustomization.yaml": "resources: [db.yaml]", "base/db.yaml": policy})
    monkeypatch.chdir(folder)
    path = path.replace("ROOT", str(tmp_path))
    flags = printed_flags(usher("validate", FLAG, path))
    assert flags
    assert validate(usher, FLAG, *flags, path)[0] == 0
    write({tmp_path / "base/db.yaml": with_reserved_priority(policy)})
    run = usher("validate", FLAG, *flags, path)
    assert (run.exit_code, "[unreserved-priorities]" in run.stdout) == (1, True)


@pytest.mark.parametrize(
    ("pattern", "code"),
    [("db.yaml", 0), ("team/", 0), ("./team/*/db.yaml", 0), ("*.yaml", 0), ("db", 1)],
)
def test_configuration_file_takes_the_patterns_of_exclude(usher, pattern, code):
    write({"team/a/db.yaml": TEMPLATE, "usher.conf": f"allow-unchecked: ['{pattern}']"})
    assert validate(usher, FLAG, "--config", "usher.conf", ".")[0] == code


def test_flags_are_printed_only_if_they_make_the_run_pass(usher):
    write({"db.yaml": TEMPLATE})
    assert advice(usher("validate", FLAG, "-o", "github", ".")) == "--allow-unchecked db.yaml"
    assert not advice(usher("validate", ONLY_ERRORS, "."))
    write({"other.yaml": with_reserved_priority(POLICY)})
    assert not advice(usher("validate", FLAG, "."))


def test_every_format_shows_an_accepted_mention_without_failing(usher):
    write({"db.yaml": TEMPLATE})

    def output(name):
        return usher("validate", FLAG, "--allow-unchecked", "db.yaml", "-o", name, ".").stdout

    assert output("text").startswith("db.yaml:11:5: accepted: ")
    assert output("text").endswith(", 1 unchecked (1 accepted)\n")
    assert output("github").startswith("::notice file=db.yaml,line=11,")
    assert "<failure" not in output("junit")
    (result,) = json.loads(output("sarif"))["runs"][0]["results"]
    assert (result["level"], result["suppressions"][0]["kind"]) == ("note", "external")
