"""A webhook that mounts the TLS Secret before the agent has issued a serving certificate."""

import pytest

from certs.contents import StoreContents, encode
from certs.renewal import DEFAULT_LIVES, RenewalStep, apply_step
from certs.store import DirectoryStore
from cluster.clock import now
from tests.certs.programs import HOST, Program
from tests.e2e.waiting import eventually

pytestmark = pytest.mark.slow


def write(folder, *steps):
    contents = StoreContents()
    for step in steps:
        contents = apply_step(step, contents, now(), names=["localhost"], lives=DEFAULT_LIVES)
    DirectoryStore(folder).put(encode(contents))


@pytest.fixture
def waiting_webhook(tmp_path):
    write(tmp_path, RenewalStep.ADD_AUTHORITY)
    files = ("--tls-cert", str(tmp_path / "tls.crt"), "--tls-key", str(tmp_path / "tls.key"))
    ports = ("--bind", HOST, "--port", "0", "--health-bind", HOST, "--health-port", "0")
    webhook = Program(tmp_path, "serve", "--offline", *files, *ports)
    try:
        eventually(lambda: webhook.says("waiting for") or webhook.status(), "the webhook starts")
        assert webhook.status() == ""
        yield webhook
    finally:
        webhook.kill()


def test_webhook_serves_once_the_certificate_is_issued(waiting_webhook, tmp_path):
    assert waiting_webhook.line("serving") is None
    write(tmp_path, RenewalStep.ADD_AUTHORITY, RenewalStep.ISSUE_LEAF)
    assert eventually(lambda: waiting_webhook.line("serving"), "the webhook serves")


def test_waiting_webhook_exits_on_sigterm(waiting_webhook):
    waiting_webhook.terminate()
    assert "status 0" in eventually(waiting_webhook.status, "the webhook exits")


def test_waiting_webhook_rejects_an_invalid_certificate(waiting_webhook, tmp_path):
    (tmp_path / "tls.crt").write_text("x")
    assert "status 2" in eventually(waiting_webhook.status, "the webhook exits")
