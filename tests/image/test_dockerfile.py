"""What the Dockerfile promises, read off its text."""

import ast
import json
import re
import sys
import tomllib
from importlib.metadata import packages_distributions
from typing import Any, Final

import pytest

from tests.image.dockerfile import ROOT, read
from webhook.settings import WebhookSettings

BUILD, PYTHON, FINAL = read()
PROJECT: Final[dict[str, Any]] = tomllib.loads((ROOT / "pyproject.toml").read_text())
KIT: Final = "usher_responder"
"""Built from the same sources."""
PACKAGES: Final[list[str]] = PROJECT["tool"]["hatch"]["build"]["targets"]["wheel"]["packages"]
IGNORED: Final = (ROOT / ".dockerignore").read_text().splitlines()


@pytest.mark.parametrize("stage", [BUILD, FINAL], ids=["build", "final"])
def test_bases_have_a_tag_and_a_digest(stage: Any) -> None:
    assert re.fullmatch(r"[a-z0-9./-]+:[a-z0-9.-]+@sha256:[0-9a-f]{64}", stage.base)


def test_the_image_has_the_python_that_the_project_requires() -> None:
    (release,) = re.findall(r"/python:(3\.\d+)\.\d+-slim-trixie@", BUILD.base)
    assert PROJECT["project"]["requires-python"] == f">={release}"
    assert PYTHON.base == BUILD.base
    assert "-debian13:" in FINAL.base  # Debian 13 is trixie


def test_final_stage_adds_only_usher_and_python() -> None:
    assert FINAL.all("ADD") == []
    *python, usher = (copy.words for copy in FINAL.all("COPY"))
    assert {words[0] for words in python} == {"--from=python"}
    assert usher == ["--from=build", "/opt/usher", "/opt/usher"]
    assert json.loads(FINAL.one("RUN").value)[:2] == ["/opt/usher/bin/python", "-c"]


def test_python_has_bytecode_and_no_pip() -> None:
    removal, compilation = PYTHON.one("RUN").value.split("&&")
    assert {"site-packages", "ensurepip"} <= {path.rpartition("/")[2] for path in removal.split()}
    assert "compileall" in compilation.split()


def test_the_user_is_a_number_and_not_root() -> None:
    user, _, group = FINAL.all("USER")[-1].value.partition(":")
    assert int(user) > 0
    assert int(group) > 0


def test_there_is_no_healthcheck() -> None:
    assert not BUILD.all("HEALTHCHECK")
    assert not FINAL.all("HEALTHCHECK")


def test_webhook_and_health_ports_are_exposed() -> None:
    exposed = {int(port) for port in FINAL.one("EXPOSE").words}
    assert {WebhookSettings.port, WebhookSettings.health_port} < exposed


def test_oci_labels_match_the_project_metadata() -> None:
    labels = dict(word.split("=", 1) for word in FINAL.one("LABEL").words)
    assert labels["org.opencontainers.image.title"] == "usher"
    assert labels["org.opencontainers.image.description"] == PROJECT["project"]["description"]
    assert labels["org.opencontainers.image.licenses"] == PROJECT["project"]["license"]
    assert labels["org.opencontainers.image.base.name"] == FINAL.base.partition("@")[0]


def test_every_package_is_copied_and_allowed_by_dockerignore() -> None:
    copied = [source for copy in BUILD.all("COPY") for source in copy.words[:-1]]
    assert {package.partition("/")[0] for package in PACKAGES} < set(copied)
    assert all((ROOT / source).exists() for source in copied)
    assert IGNORED[1] == "*"
    assert {f"!{source}" for source in copied} == {line for line in IGNORED if line[0] == "!"}


def test_every_dependency_is_installed_by_hash() -> None:
    installs = [
        step
        for run in BUILD.all("RUN")
        for step in run.value.split("&&")
        if re.search(r"\binstall\b", step)
    ]
    assert len(installs) == 3
    for step in installs:
        words = set(step.split())
        assert "--no-deps" in words
        assert "--require-hashes" in words or "/tmp/wheels/kube_usher-*.whl" in words


def _imported() -> set[str]:
    found: set[str] = set()
    for package in PACKAGES:
        for path in (ROOT / package).rglob("*.py"):
            for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
                if isinstance(node, ast.Import):
                    found |= {alias.name.partition(".")[0] for alias in node.names}
                elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
                    found.add(node.module.partition(".")[0])
    return found - set(PACKAGES) - {KIT, "kube_usher"} - sys.stdlib_module_names


@pytest.mark.slow
def test_every_imported_package_is_in_the_runtime_requirements() -> None:
    text = (ROOT / "requirements" / "runtime.txt").read_text()
    locked = {name.lower() for name in re.findall(r"^([\w.-]+)==", text, re.MULTILINE)}
    providers = packages_distributions()
    imported = _imported()
    assert imported
    for module in imported:
        assert locked & {name.lower().replace("_", "-") for name in providers[module]}, module
