"""The commands, values and flags in the manual exist, and so do its quoted messages."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import click
import pytest
import yaml

from cli.command_line.group import usher
from cli.explain.reference import rule_docs
from rules.catalog import GUARDS, RULES
from rules.model.hold_record import Phase
from rules.rule import Enforcement
from tests.examples.shell import ROOT, page

PAGES: Final = [*sorted((ROOT / "docs").glob("*.md")), ROOT / "README.md"]
VALUES: Final[dict[str, Any]] = yaml.safe_load((ROOT / "charts/usher/values.yaml").read_bytes())
MAKEFILE: Final = (ROOT / "Makefile").read_text(encoding="utf-8")
# click caches each command's help option, so other tests would lose -h without these settings.
_CONTEXT: Final = click.Context(usher, **usher.context_settings)
# Values that pages name with a dot.
_GROUPS: Final = {name for name, value in VALUES.items() if isinstance(value, dict)}


def _text(path: Path) -> str:
    return path.read_text(encoding="utf-8")


def _value(path: str) -> bool:
    """Whether the chart has a value of this path; GUARD and NAMESPACE stand for any."""
    found: Any = VALUES
    for name in path.split("."):
        if not isinstance(found, dict) or (
            name not in found and name not in ("GUARD", "NAMESPACE")
        ):
            return False
        found = found.get(name, {})
    return True


@pytest.mark.parametrize("path", PAGES, ids=lambda path: path.name)
def test_documented_chart_values_exist(path: Path) -> None:
    text = _text(path)
    named = set(re.findall(r"--set ([\w.]+)=", text))
    spans = re.findall(r"`([A-Za-z]+\.[A-Za-z.]+)(?:=[^`]*)?`", text)
    named |= {span for span in spans if span.partition(".")[0] in _GROUPS}
    assert {name for name in named if not _value(name)} == set()


@pytest.mark.parametrize("path", PAGES, ids=lambda path: path.name)
def test_documented_make_targets_exist(path: Path) -> None:
    targets = set(re.findall(r"^([a-z][a-z0-9-]*):", MAKEFILE, re.MULTILINE))
    lines = "\n".join(re.findall(r"`make [^`]+`|^(?:\$ )?make .*", _text(path), re.MULTILINE))
    assert set(re.findall(r"\bmake ([a-z][a-z0-9-]*)", lines)) <= targets


def test_documented_benchmarks_exist() -> None:
    names = re.findall(r"^([a-z-]+): ## ", _text(ROOT / "tools/benchmarks.mk"), re.MULTILINE)
    documented = re.findall(r"make bench NAME=([a-z-]+)", "\n".join(map(_text, PAGES)))
    assert documented
    assert set(documented) <= set(names)


def test_make_help_lists_every_target() -> None:
    without_help = re.findall(r"^([a-z][a-z0-9-]*):(?!.*(?:## |= ))", MAKEFILE, re.MULTILINE)
    assert without_help == [], "describe these targets after '## ' in the Makefile"


def test_manual_explains_every_phase_of_a_hold() -> None:
    (row,) = re.findall(r"^\| `status.phase` \|.*", page("api.md"), re.MULTILINE)
    explained = re.findall(r"(\w+): ", row)
    assert set(explained) == {phase.value for phase in Phase if phase is not Phase.NONE}


def test_documented_usher_flags_exist() -> None:
    text = "\n".join(map(_text, PAGES))
    commands = re.findall(
        r"(?:-- |`)usher ((?:certs )?[a-z]+)((?: --?[a-z-]+(?: [^-`\s]\S*)?)+)", text
    )
    checked = 0
    for words, flags in commands:
        known = _options(words.split())
        for flag in re.findall(r"--[a-z-]+", flags):
            assert flag in known, (words, flag)
            checked += 1
    assert checked


def test_source_files_and_link_targets_exist() -> None:
    packages = "rules|drain|cluster|webhook|controller|certs|cli|sdk|tests|tools"
    named: set[Path] = set()
    for path in [*ROOT.glob("*.md"), ROOT / "tests/README.md", *(ROOT / "docs").rglob("*.md")]:
        text = _text(path)
        named |= {ROOT / name for name in re.findall(rf"`((?:{packages})/[\w/.]*)`", text)}
        named |= {path.parent / name for name in re.findall(r"\]\(([\w./-]+)[#)]", text)}
    assert named
    assert {path for path in named if not path.exists()} == set()


def _registered() -> set[tuple[str, str]]:
    """Kind and name of the configurations that the chart has by default."""
    text = (ROOT / "charts" / "kustomize" / "base" / "webhooks.yaml").read_text(encoding="utf-8")
    found = [each for each in yaml.safe_load_all(text) if each]
    kinds = ("ValidatingWebhookConfiguration", "MutatingWebhookConfiguration")
    return {(e["kind"].lower(), e["metadata"]["name"]) for e in found if e["kind"] in kinds}


def test_documented_certs_inspect_command_names_every_webhook_configuration() -> None:
    (command,) = re.findall(r"^usher certs inspect [^`]*", page("certificates.md"), re.MULTILINE)
    named = set(re.findall(r"--(validating|mutating) (\S+)", command))
    assert {(f"{kind}webhookconfiguration", name) for kind, name in named} == _registered()


def test_webhook_page_lists_every_validating_configuration() -> None:
    rows = re.findall(
        r"^\| `([a-z-]+)` \| (?:CREATE|UPDATE|DELETE) ", page("admission-webhook.md"), re.MULTILINE
    )
    kind = "validatingwebhookconfiguration"
    assert {(kind, name) for name in rows} == {each for each in _registered() if each[0] == kind}


def _options(words: list[str]) -> set[str]:
    command: click.Command = usher
    for word in words:
        if isinstance(command, click.Group) and word in command.list_commands(_CONTEXT):
            found = command.get_command(_CONTEXT, word)
            assert found is not None
            command = found
    return {
        flag for each in command.get_params(_CONTEXT) for flag in (*each.opts, *each.secondary_opts)
    }


def test_guards_that_pages_name_exist() -> None:
    named = set(
        re.findall(
            r"`([a-z]+-(?:identity|right|truth|fields|budget|exists))`", " ".join(map(_text, PAGES))
        )
    )
    assert named
    assert named <= rule_docs().keys()
    assert named & set(GUARDS)


def test_api_recommendations_are_enforced_as_warnings() -> None:
    _, section = page("deviations.md").split("## Recommendations of the API\n")
    named = re.findall(r"\| `([a-z-]+)`", section.partition("\n## ")[0])
    assert len(named) == 4
    assert {RULES[name].enforcement for name in named} == {Enforcement.WARN}


def test_quoted_error_messages_exist_in_the_source() -> None:
    sources = "\n".join(_sources())
    for text in _quoted():
        for fragment in filter(None, (part.strip(" '\"`:;") for part in text.split("…"))):
            assert fragment in sources or fragment in _FOREIGN, fragment


_FOREIGN: Final = {
    # API servers. test_e2e_troubleshooting.py checks those that it can provoke.
    'failed calling webhook "validate.usher.dev',
    'failed calling webhook "withdrawals.validate.usher.dev',
    "NamespaceDeletionContentFailure",
    'no endpoints available for service "usher',
    "connect: connection refused",
    'service "usher" not found',
    "context deadline exceeded",
    "Address is not allowed",
    "x509: certificate signed by unknown authority",
    "x509: certificate is valid for",
    ", not",
    "x509: certificate has expired or is not yet valid",
    "is invalid",
    "The EvictionRequest",
    'violates PodSecurity "restricted',
    'field manager "usher-certs": .webhooks[',
    "conflict",
    "].clientConfig.caBundle",
    "admission webhook",
    "denied the request",
    "ValidatingAdmissionPolicy",
    "failed to find resource referenced by paramKind",
    "exceeded quota",
    # OpenSSL
    "certificate verify failed: unable to get local issuer certificate",
    "self-signed certificate in certificate chain",
    "IP address mismatch",
    "Hostname mismatch",
    # kubelets, and kubectl that shows them
    "Init:0/1",
    "OOMKilled",
    "MountVolume.SetUp failed",
    "secret",
    "not found",
    # helm
    "invalid ownership metadata",
}


def _quoted() -> Iterator[str]:
    """What stands in code in the first column of the tables: things that are seen.

    Names of metrics are left to test_metrics.py.
    """
    for line in page("troubleshooting.md").splitlines():
        if line.startswith("| "):
            for text in line.split(" | ")[0].split("`")[1::2]:
                if not text.startswith("usher_"):
                    yield text


def _sources() -> Iterator[str]:
    for package in ("rules", "drain", "webhook", "controller", "certs", "cluster", "cli"):
        for path in (ROOT / package).rglob("*.py"):
            # Texts may go on in the next line.
            yield re.sub(r'"\s*\n\s*f?"', "", path.read_text(encoding="utf-8"))
