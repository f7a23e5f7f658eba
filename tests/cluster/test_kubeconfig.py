"""Kubeconfig files, contexts and namespaces are chosen as kubectl chooses them."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import pytest
import yaml

from cluster.connection.kubeconfig import (
    ConfigurationError,
    Kubeconfig,
    configuration_errors,
    find_kubeconfig,
    merge_files,
    read_files,
)

Write = Callable[..., Path]
POD: Final = {"KUBERNETES_SERVICE_HOST": "10.0.0.1"}


@pytest.fixture
def write(tmp_path: Path) -> Write:
    """Write a kubeconfig whose contexts, clusters and users have the same names."""

    def write(name: str, *contexts: str, current: str = "", **context: str) -> Path:
        file = tmp_path / name
        file.parent.mkdir(parents=True, exist_ok=True)
        content: dict[str, Any] = {
            "contexts": [
                {"name": each, "context": {"cluster": each, "user": each, **context}}
                for each in contexts
            ],
            "clusters": [
                {"name": each, "cluster": {"server": f"https://{each}.{name}"}} for each in contexts
            ],
            "users": [{"name": each, "user": {"tokenFile": "token"}} for each in contexts],
        }
        if current:
            content["current-context"] = current
        file.write_text(yaml.safe_dump(content))
        return file

    return write


def select(files, context):
    with configuration_errors():
        return merge_files(read_files(files)).select(context)


def variable(*files: Path) -> dict[str, str]:
    return {"KUBECONFIG": ":".join(map(str, files))}


def test_flag_overrides_environment_variable_which_overrides_home_file(
    write: Write, tmp_path: Path
) -> None:
    home = write(".kube/config", "h", current="h")
    named, other = write("named", "n", current="n"), write("other", "o", current="o")
    environment = {"HOME": str(tmp_path)}
    assert find_kubeconfig(None, "", environment) == Kubeconfig((home,), "h")
    assert find_kubeconfig(None, "", environment | variable(other)) == Kubeconfig((other,), "o")
    assert find_kubeconfig(named, "", environment | variable(other)) == Kubeconfig((named,), "n")


def test_first_file_that_defines_an_entry_wins(write: Write, tmp_path: Path) -> None:
    first, second = write("a/first", "x"), write("b/second", "x", "y", current="y", namespace="db")
    missing = tmp_path / "missing"
    found = find_kubeconfig(None, "", variable(first, missing, second))
    assert found == Kubeconfig((first, missing, second), "y", "db")
    assert found is not None
    settings = select(found.files, "y")
    assert settings.cluster["server"] == "https://y.b/second"
    # Paths are relative to the kubeconfig that contains them.
    assert settings.user["tokenFile"] == str(second.parent / "token")
    settings = select(found.files, "x")
    assert settings.cluster["server"] == "https://x.a/first"


def test_the_first_current_context_counts(write: Write) -> None:
    files = write("first", "x", current="x"), write("second", "y", current="y")
    found = find_kubeconfig(None, "", variable(*files))
    assert found is not None
    assert found.context == "x"


def test_context_stays_the_same_when_current_context_changes(write: Write) -> None:
    file = write("config", "x", "y", current="x")
    found = find_kubeconfig(file, "", {})
    assert found is not None
    write("config", "x", "y", current="y")
    settings = select(found.files, found.context)
    assert settings.cluster["server"] == "https://x.config"


def test_service_account_is_used_only_without_a_kubeconfig(write: Write, tmp_path: Path) -> None:
    file = write("config", "x", current="x")
    assert find_kubeconfig(None, "", POD) is None
    assert find_kubeconfig(None, "", POD | variable(tmp_path / "missing")) is None
    assert find_kubeconfig(None, "", POD | variable(file)) == Kubeconfig((file,), "x")


def test_invalid_kubeconfig_error_names_the_cause(write: Write, tmp_path: Path) -> None:
    file, missing = write("config", "x", "y"), tmp_path / "missing"
    (tmp_path / "broken").write_text("a: [")
    (tmp_path / "list").write_text("[]\n- 1")
    (tmp_path / "conflict").write_text("a: b\n<<<<<<< HEAD\nc: d\n")
    (tmp_path / "nameless").write_text("contexts: [{}]")
    for named, context, environment, words in (
        (None, "", variable(missing), f"no kubeconfig ({missing})"),
        (None, "", {"HOME": "/nowhere"}, "/nowhere/.kube/config"),
        (missing, "", POD, "missing: there is no such kubeconfig"),
        (file, "", {}, "there is no current-context. Choose one with --context: x, y."),
        (file, "z", {}, "there is no context 'z'. Choose one with --context: x, y."),
        (None, "z", POD, "there is no context 'z'"),
        (tmp_path / "broken", "", {}, "broken:1: must be valid YAML"),
        (tmp_path / "list", "", {}, "list:2: must be valid YAML"),
        (tmp_path / "conflict", "", {}, "found git merge conflict markers"),
        (tmp_path / "nameless", "", {}, "nameless:1: contexts[0].name: is required"),
        (tmp_path, "", {}, "Is a directory"),
    ):
        with pytest.raises(ConfigurationError) as caught:
            find_kubeconfig(named, context, environment)
        assert words in str(caught.value)


def test_context_with_a_missing_cluster_or_user_is_an_error(write: Write) -> None:
    for context, words in (
        ({"cluster": "lost"}, "names a cluster that does not exist: 'lost'"),
        ({"user": "lost"}, "names a user that does not exist: 'lost'"),
    ):
        file = write("config", "x", **context)
        with pytest.raises(ConfigurationError, match=words):
            select([file], "x")


def test_exec_plugin_path_is_relative_to_the_kubeconfig(tmp_path: Path) -> None:
    for command, placed in (("bin/get-token", str(tmp_path / "bin/get-token")), ("aws", "aws")):
        content = {
            "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}],
            "clusters": [{"name": "x", "cluster": {}}],
            "users": [{"name": "x", "user": {"exec": {"command": command}}}],
        }
        (tmp_path / "config").write_text(yaml.safe_dump(content))
        settings = select([tmp_path / "config"], "x")
        assert settings.user["exec"]["command"] == placed


def test_kubeconfig_is_found_in_windows_home_folders(write: Write, tmp_path: Path) -> None:
    expected = Kubeconfig((write("jane/.kube/config", "h", current="h"),), "h")
    for environment in (
        {"USERPROFILE": f"{tmp_path}/jane"},
        {"HOMEDRIVE": str(tmp_path), "HOMEPATH": "/jane"},
        {"HOME": str(tmp_path), "USERPROFILE": f"{tmp_path}/jane"},
    ):
        assert find_kubeconfig(None, "", environment) == expected
