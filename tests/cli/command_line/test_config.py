"""Flag > environment > configuration file > default, and typos in the file."""

import re
from pathlib import Path

import pytest

from cli.command_line.options import common_options
from tests.cli.conftest import Usher

CLEAN = "{apiVersion: v1, kind: Pod}"


def _config(text: str) -> str:
    Path("config.yaml").write_text(text, encoding="utf-8")
    return "config.yaml"


def _format(usher: Usher, *arguments: str, **env: str) -> str:
    Path("pod.yaml").write_text(CLEAN, encoding="utf-8")
    run = usher("validate", *arguments, "pod.yaml", env=env)
    assert run.exit_code == 0, run.stderr
    return {"{": "json", "<": "junit", "1": "text"}[run.stdout[0]]


def test_flag_overrides_environment_which_overrides_config_file(usher: Usher) -> None:
    config = _config("output: junit\n")
    assert _format(usher) == "text"
    assert _format(usher, "--config", config) == "junit"
    assert _format(usher, USHER_CONFIG=config) == "junit"
    assert _format(usher, "--config", config, USHER_OUTPUT="json") == "json"
    assert _format(usher, "--config", config, "-o", "text", USHER_OUTPUT="json") == "text"


SIX = f"""\
apiVersion: v1
kind: Pod
spec:
  evictionResponders: [{", ".join(f"{{name: a.io/x{i}, priority: 1000}}" for i in range(6))}]
"""


@pytest.mark.parametrize(
    ("config", "severity"),
    [
        ("{}", "warning"),
        ("guards: off\n", None),
        ("response-budget: 6\n", None),
        ("enforce: {response-budget: deny}\n", "error"),
        ("enforce: [response-budget=deny, first-sync=off]\n", "error"),
        ("enforce: response-budget=deny\n", "error"),
        ("audit-only: true\n", "note"),
        ("audit-only: yes\n", "note"),
        ("as: alice\nas-group: [a, b]\nport: 9443\n", "warning"),
    ],
)
def test_flags_can_be_set_in_the_config_file(
    usher: Usher, config: str, severity: str | None
) -> None:
    run = usher("validate", "--config", _config(config), "-", stdin=SIX)
    assert run.exit_code == (1 if severity == "error" else 0), run.stderr
    assert (f" {severity}: " in run.stdout) == (severity is not None)


@pytest.mark.parametrize(
    ("config", "message"),
    [
        ("outptu: json\n", "config.yaml:1: outptu: unknown key; did you mean 'output'?"),
        ("--output: json\n", "config.yaml:1: --output: unknown key; did you mean 'output'?"),
        ("config: other.yaml\n", "config.yaml:1: config: unknown key"),
        ("1: json\n", "config.yaml:1: 1: unknown key"),
        ("output: xml\n", "'xml' is not one of 'text', 'json'"),
        ("mode: [crd]\n", "mode: must have one value"),
        ("mode: {a: b}\n", "mode: must have one value"),
        ("enforce: [{a: b}]\n", "enforce: must be one value"),
        ("allowed-responders: {acme.io: 1000-2000}\n", "'acme.io=1000-2000': the key must be"),
        ("response-budget: many\n", "'many' is not a valid integer"),
        ("enforce: {first-sinc: deny}\n", "did you mean 'first-sync'?"),
        ("strict: true\nstrict: false\n", "config.yaml:2: the key 'strict' appears twice"),
        ("", "config.yaml: the configuration file is empty"),
        ("# nothing\n", "config.yaml: the configuration file is empty"),
        ("- output\n", "must be a map of flags to values"),
        ("a: [\n", "must be valid YAML"),
    ],
)
def test_invalid_config_file_exits_2_with_a_message(
    usher: Usher, config: str, message: str
) -> None:
    run = usher("validate", "--config", _config(config), "-", stdin=CLEAN)
    assert run.exit_code == 2
    assert message in run.stderr


@pytest.mark.parametrize("command", ["crds", "explain", "validate"])
def test_one_file_serves_commands_with_different_choices(usher: Usher, command: str) -> None:
    config = _config("mode: auto\noutput: sarif\n")
    Path("pod.yaml").write_text(CLEAN, encoding="utf-8")
    files = ("pod.yaml",) if command == "validate" else ()
    run = usher(command, "--config", config, *files)
    assert run.exit_code == 0, run.stderr
    assert ("sarif" in run.stdout) == (command == "validate")


def test_missing_config_file_exits_2(usher: Usher) -> None:
    run = usher("validate", "--config", "missing.yaml", "-", stdin=CLEAN)
    assert run.exit_code == 2
    assert "missing.yaml: No such file or directory" in run.stderr


def test_common_flags_are_config_log_format_and_log_level() -> None:
    def command() -> None:
        pass

    common_options(command)
    flags = {flag for option in command.__click_params__ for flag in option.opts}  # type: ignore[attr-defined]
    assert flags == {"--config", "--log-format", "--log-level"}


def test_all_errors_are_reported_with_their_lines(usher):
    config = _config("prot: 1\nport: 70000\n\nenforce: {first-sinc: deny}\nmax-body: 1Gi\n")
    run = usher("serve", "--config", config)
    assert run.exit_code == 2
    assert re.findall(r"config.yaml:(\d): ([\w-]+):", run.stderr) == [
        ("1", "prot"),
        ("2", "port"),
        ("4", "enforce"),
        ("5", "max-body"),
    ]


def test_all_invalid_flags_are_reported(usher):
    run = usher("controller", "--concurrency=0", "--gate-patience=1s", "--node-eviction-rate=nan")
    assert run.exit_code == 2
    assert re.findall(r"Invalid value for '--([\w-]+)'", run.stderr) == [
        "concurrency",
        "gate-patience",
        "node-eviction-rate",
    ]


def test_conflicting_settings_are_reported_with_their_lines(usher):
    config = _config("retry-period: 1s\nrenew-deadline: 1m\nnode-health-dry-run: true\n")
    run = usher("controller", "--config", config, "--retry-period=2s")
    assert run.exit_code == 2
    assert "(renew-deadline is set at config.yaml:2)" in run.stderr
    assert "(node-health-dry-run is set at config.yaml:3)" in run.stderr


@pytest.mark.parametrize(
    ("command", "warning"),
    [
        (["controller", "--node-health-dry-run"], "1: concurrency: 100 is not .* defaults to 10"),
        (["serve"], "2: timeout: '60s' must be from 1ms to 30s; .* defaults to 10s"),
    ],
)
def test_a_value_for_another_command_is_skipped_with_a_warning(usher, command, warning):
    run = usher(*command, "--config", _config("concurrency: 100\ntimeout: 60s\n"))
    assert re.match(f"Warning: config.yaml:{warning}\nError: --", run.stderr)


def test_an_invalid_value_of_an_unused_key_is_a_warning(usher):
    run = usher("version", "--config", _config("port: https\n"))
    assert run.exit_code == 0
    assert run.stderr.startswith("Warning: config.yaml:1: port: 'https' is not")


def test_invalid_dry_run_value_is_an_error_and_not_skipped(usher):
    run = usher("restore", "missing.jsonl", "--config", _config("dry-run: server\n"))
    assert run.stderr.startswith("Error: config.yaml:1: dry-run: ")


@pytest.mark.parametrize("text", ["surge-pods:\n", '{"audit-only": true, "port": 1}'])
def test_empty_values_and_json_are_accepted(usher, text):
    run = usher("version", "--config", _config(text))
    assert (run.exit_code, run.stderr) == (0, "")


@pytest.mark.parametrize("line", ['"a\\n::error::\\e[2J": 1', 'port: "\\n::error::\\e[2J"'])
def test_keys_and_values_are_escaped(usher, line):
    (message,) = usher("serve", "--config", _config(line)).stderr.splitlines()
    assert "::error::\\x1b[2J" in message


def test_the_gate_secret_is_not_echoed(usher):
    for flags in (["--gate-secret=Hunter2"], ["--config", _config("gate-secret: Hunter2")]):
        run = usher("serve", *flags)
        assert "gate-secret" in run.stderr
        assert "Hunter2" not in run.stderr


ALIASES = "enforce:\n  a0: &a0 [x]\n" + "".join(
    f"  a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 9)}]\n" for n in range(1, 12)
)


@pytest.mark.parametrize(
    ("text", "limit"),
    [(ALIASES, "alias"), ("[" * 2000 + "]" * 2000, "nest")],
    ids=["alias", "deep"],
)
def test_config_file_over_a_parser_limit_exits_2_and_names_the_limit(usher, text, limit):
    run = usher("version", "--config", _config(text))
    assert run.exit_code == 2
    assert limit in run.stderr
