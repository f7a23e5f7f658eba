"""``usher certs`` on directories and served addresses."""

import asyncio
import importlib
import json
import re
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import click
import pytest

from certs.contents import StoreContents, decode
from cli.commands.certs import command as group
from tests.cli.conftest import Usher, usher
from tests.cluster.authority import HOST, Signed
from tests.fakes.certificate_cluster import START

__all__ = ["usher"]

COMMANDS: Final = ("agent", "inspect", "issue", "rotate")
_ISSUE: Final = ("certs", "issue", "--dir", "d", "--name", "localhost")


def _held(folder: str = "d") -> StoreContents:
    return decode({path.name: path.read_bytes() for path in Path(folder).glob("[a-z]*.*")})


def _at(monkeypatch: pytest.MonkeyPatch, days: float) -> None:
    instant = START + days * (START.replace(day=2) - START)
    monkeypatch.setattr("cluster.clock.now", lambda: instant)


def test_issue_inspect_and_rotate_work_on_a_directory(usher: Usher) -> None:
    run = usher(*_ISSUE, "--name", "::1", "--service", "ns/web")
    assert run.exit_code == 0, run.stderr
    assert _held().serving is not None
    names = json.loads(usher("certs", "inspect", "--dir", "d", "-o", "json").stdout)
    wanted = ["localhost", "web", "web.ns", "web.ns.svc", "web.ns.svc.cluster.local", "::1"]
    assert names["certificates"][1]["names"] == wanted

    first = _held()
    assert usher(*_ISSUE).exit_code == 0
    assert (_held().authorities, _held().serving) == (first.authorities, first.serving)
    run = usher("certs", "rotate", "--dir", "d")
    assert run.exit_code == 0
    assert "Give it to every client" in run.stdout
    second = _held()
    assert (second.authorities[1:], second.serving) == (first.authorities, first.serving)
    assert usher("certs", "rotate", "--dir", "d", "--leaf").exit_code == 0
    assert _held().issuer == second.newest_ca
    *_, older, verdict = usher("certs", "inspect", "--dir", "d").stdout.splitlines()
    assert older.startswith("1 older CA still trusted: ")
    assert verdict == "all checks passed"


@pytest.mark.parametrize(
    ("days", "problem"),
    [
        (0, None),
        (60, None),
        (70, "serving certificate: is about to expire"),
        (90, "serving certificate: has expired"),
        (365, "CA: has expired"),
        (-1, "CA: is not valid yet"),
    ],
)
def test_inspect_reports_expiring_and_expired_certificates(
    usher: Usher, monkeypatch: pytest.MonkeyPatch, days: float, problem: str | None
) -> None:
    _at(monkeypatch, 0)
    assert usher(*_ISSUE).exit_code == 0
    _at(monkeypatch, days)
    run = usher("certs", "inspect", "--dir", "d")
    assert run.exit_code == (1 if problem else 0)
    assert f"problem: {problem}" in run.stdout if problem else "problem" not in run.stdout


def test_inspect_prints_the_documented_json_fields(
    usher: Usher, monkeypatch: pytest.MonkeyPatch
) -> None:
    _at(monkeypatch, 0)
    usher(*_ISSUE)
    report = json.loads(usher("certs", "inspect", "--dir", "d", "-o", "json").stdout)
    assert (report["now"], report["caBundles"], report["problems"]) == (
        "2026-07-01T12:00:00Z",
        [],
        [],
    )
    authority, leaf = report["certificates"]
    assert len(authority.pop("fingerprint")) == 64
    assert authority == {
        "role": "CA",
        "names": [],
        "notBefore": "2026-07-01T11:00:00Z",
        "notAfter": "2027-07-01T12:00:00Z",
        "daysLeft": 365.0,
        "lifeLeft": 1.0,
    }
    assert (leaf["role"], leaf["notAfter"]) == ("serving certificate", "2026-09-29T12:00:00Z")


@pytest.mark.parametrize(
    ("name", "content", "problem"),
    [
        ("tls.key", b"x", "tls.key: must be an ECDSA key in PEM, not encrypted"),
        ("tls.crt", b"x", "tls.crt: must be a certificate in PEM"),
        ("ca.crt", b"x", "ca.crt: must be certificates in PEM"),
        ("ca.crt", b"", "there is no CA"),
        ("tls.crt", b"", "there is no usable serving certificate"),
    ],
)
def test_inspect_reports_broken_files_and_issue_repairs_them(
    usher: Usher, name: str, content: bytes, problem: str
) -> None:
    usher(*_ISSUE)
    Path("d", name).write_bytes(content)
    run = usher("certs", "inspect", "--dir", "d")
    assert run.exit_code == 1
    assert f"problem: {problem}" in run.stdout
    # Issuing again repairs it.
    assert usher(*_ISSUE, "--ca-life", "30d", "--leaf-life", "9d", "--wait", "0s").exit_code == 0
    assert usher("certs", "inspect", "--dir", "d").exit_code == 0


def test_inspect_reports_a_missing_dns_name(usher: Usher) -> None:
    usher(*_ISSUE)
    run = usher("certs", "inspect", "--dir", "d", "--name", "b")
    assert run.exit_code == 1
    assert "problem: the certificate lacks the name b" in run.stdout


def _context(folder: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(Path(folder, "tls.crt"), Path(folder, "tls.key"))
    return context


@contextmanager
def _serving(folder: str, *, reloads: bool = False) -> Iterator[str]:
    """Serve the key pair of ``folder`` on a free port, and yield the address."""
    context = _context(folder)
    if reloads:

        def reload(handshake: Any, *_: object) -> None:
            handshake.context = _context(folder)

        context.sni_callback = reload
    loop = asyncio.new_event_loop()

    async def close(_: Any, writer: asyncio.StreamWriter) -> None:
        writer.close()

    server = loop.run_until_complete(asyncio.start_server(close, "127.0.0.1", 0, ssl=context))
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    try:
        yield f"localhost:{server.sockets[0].getsockname()[1]}"
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        server.close()
        loop.run_until_complete(asyncio.sleep(0.01))
        loop.close()


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_inspect_verifies_the_certificate_served_at_an_address(usher: Usher) -> None:
    usher(*_ISSUE)
    usher("certs", "issue", "--dir", "other", "--name", "localhost")
    with _serving("d") as address:
        run = usher("certs", "inspect", "--address", address, "--ca", "d/ca.crt")
        assert (run.exit_code, run.stdout.splitlines()[-1]) == (0, "all checks passed")
        assert usher("certs", "inspect", "--dir", "d", "--address", address).exit_code == 0
        run = usher("certs", "inspect", "--address", address, "--ca", "other/ca.crt")
        assert run.exit_code == 1
        assert "served certificate: is not accepted: " in run.stdout
        run = usher("certs", "inspect", "--address", address, "--dir", "other")
        assert "served certificate: differs from the stored certificate" in run.stdout
        run = usher("certs", "inspect", "--address", address, "--ca", "d/ca.crt", "--name", "b")
        assert "not accepted: Hostname mismatch" in run.stdout


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_old_ca_is_removed_once_the_new_certificate_is_served(
    usher: Usher, monkeypatch: pytest.MonkeyPatch
) -> None:
    usher(*_ISSUE)
    usher("certs", "rotate", "--dir", "d")
    new, old = _held().authorities
    distrust = ("certs", "rotate", "--dir", "d", "--leaf", "--distrust-old", "--wait", "0s")
    with monkeypatch.context() as impatient, _serving("d") as address:
        impatient.setattr("certs.rotation.AGENTS_SECONDS", 0.5)
        run = usher(*distrust, "--served", address)
    assert run.exit_code == 3
    assert f"{address} does not present the new certificate" in run.stderr
    assert _held().authorities == (new, old)
    with _serving("d", reloads=True) as address:
        run = usher(*distrust, "--served", address)
    assert (run.exit_code, _held().authorities) == (0, (new,)), run.stderr
    assert "still trusted" not in usher("certs", "inspect", "--dir", "d").stdout


@pytest.mark.parametrize(
    ("arguments", "code", "message"),
    [
        (("issue", "--dir", "d"), 2, "--service NAMESPACE/NAME or --name is needed"),
        (("issue", "--name", "a"), 2, "--secret NAMESPACE/NAME or --dir DIR is needed"),
        (("issue", "--dir", "d", "--name", "ä"), 2, "must be a DNS name in ASCII"),
        (("issue", "--secret", "a", "--name", "a"), 2, "must be <namespace>/<name>"),
        (("issue", "--secret", "a/b", "--name", "a"), 2, "Name a file with --kubeconfig"),
        (("issue", "--dir", "f", "--name", "a"), 2, "f"),
        (("rotate", "--dir", "none"), 2, "try 'usher certs issue'"),
        (("rotate", "--dir", "d", "--wait", "1y"), 2, "must be a duration such as 90"),
        (("rotate", "--dir", "d", "--wait", "30d"), 2, "--leaf-life must exceed three times"),
        (("rotate", "--dir", "d", "--distrust-old"), 2, "needs --served HOST:PORT"),
        (("rotate", "--dir", "d", "--distrust-old", "--served", "a:1"), 2, "come too early"),
        (("rotate", "--dir", "d", "--leaf-life", "2000d"), 2, "must not exceed --ca-life"),
        (("inspect",), 2, "--secret, --dir, --address, --validating or --mutating is needed"),
        (("inspect", "--address", "a"), 2, "must be HOST:PORT"),
        (("inspect", "--address", "127.0.0.1:1"), 3, "Is 'usher serve' running there?"),
        (("inspect", "--address", "[::1]:1", "--ca", "none"), 2, "--ca none: No such file"),
        (("inspect", "--address", "[::1]:1", "--ca", "f"), 2, "must be certificates in PEM"),
    ],
)
def test_bad_certs_arguments_exit_with_a_message_that_says_what_to_do(
    usher: Usher, arguments: tuple[str, ...], code: int, message: str
) -> None:
    Path("f").write_bytes(b"x")
    run = usher("certs", *arguments)
    assert run.exit_code == code, run.stderr
    assert message in run.stderr


@pytest.mark.parametrize("name", COMMANDS)
def test_help_mentions_every_option_and_has_an_example(usher: Usher, name: str) -> None:
    run = usher("certs", name, "--help")
    assert run.exit_code == 0
    assert f"\n    usher certs {name}" in run.stdout
    for parameter in group.commands[name].params:
        assert isinstance(parameter, click.Option)
        assert parameter.help
        flag = next(option for option in parameter.opts if option.startswith("--"))
        assert flag in run.stdout
        variable = "USHER_" + flag.removeprefix("--").replace("-", "_").upper()
        if parameter.allow_from_autoenv:
            assert variable in (parameter.envvar, f"USHER_{parameter.name}".upper())


def test_flags_can_be_set_in_a_config_file_or_the_environment(usher: Usher) -> None:
    Path("usher.yaml").write_text("name: [localhost, b]\nport: 1\n", encoding="utf-8")
    environment = {"USHER_DIR": "d"}
    run = usher("certs", "issue", "--config", "usher.yaml", env=environment)
    assert run.exit_code == 0, run.stderr
    assert _held().serving is not None
    Path("usher.yaml").write_text("leaf-lfe: 1d\n", encoding="utf-8")
    run = usher("certs", "issue", "--config", "usher.yaml")
    assert run.exit_code == 2
    assert "did you mean 'leaf-life'" in run.stderr


def test_every_flag_that_the_page_names_exists() -> None:
    page = (Path(__file__).parents[2] / "docs" / "certificates.md").read_text(encoding="utf-8")
    commands = [*group.commands.values(), importlib.import_module("cli.commands.serve").command]
    known = {flag for each in commands for option in each.params for flag in option.opts}
    assert set(re.findall(r"(?<![\w-])--[a-z][a-z-]+", page)) <= known


def test_inspect_accepts_any_spelling_of_an_ip_address(usher):
    usher("certs", "issue", "--dir", "d", "--name", "fd00::1")
    assert usher("certs", "inspect", "--dir", "d", "--name", "FD00:0::1").exit_code == 0


def test_inspect_accepts_non_ascii_comments_in_a_ca_bundle(usher):
    usher(*_ISSUE)
    Path("bundle").write_bytes("# Zürich\n".encode() + Path("d/ca.crt").read_bytes())
    with _serving("d") as address:
        assert usher("certs", "inspect", "--address", address, "--ca", "bundle").exit_code == 0
        Path("bundle").write_bytes("ü".encode())
        run = usher("certs", "inspect", "--address", address, "--ca", "bundle")
        assert "must be certificates in PEM" in run.stderr


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
@pytest.mark.parametrize("trusted", ["root without key usage", "intermediate without its root"])
def test_inspect_accepts_the_cas_that_an_api_server_accepts(usher, trusted):
    root = Signed.make("root", is_authority=True, names_usage=False, has_identifiers=False)
    middle = Signed.make("middle", root, is_authority=True)
    leaf = Signed.make("webhook", middle)
    Path("tls.crt").write_bytes(leaf.pem + middle.pem)
    Path("tls.key").write_bytes(leaf.key_pem)
    Path("ca.crt").write_bytes(root.pem if trusted.startswith("root") else middle.pem)
    with _serving(".") as address:
        run = usher("certs", "inspect", "--address", address, "--ca", "ca.crt", "--name", HOST)
    assert (run.exit_code, run.stdout.splitlines()[-1]) == (0, "all checks passed")
