"""The start of the webhook's process."""

import resource
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from structlog.testing import capture_logs

from webhook import launch


def test_refused_limit_on_open_files_is_only_a_warning(monkeypatch):
    def refuse(*_):
        raise ValueError("current limit exceeds maximum limit")

    monkeypatch.setattr(resource, "getrlimit", lambda _: (256, resource.RLIM_INFINITY))
    monkeypatch.setattr(resource, "setrlimit", refuse)
    with capture_logs() as lines:
        launch._raise_file_limit()
    assert [(line["log_level"], line["limit"]) for line in lines] == [("warning", 256)]


@pytest.mark.parametrize(("empty_seconds", "levels"), [(15, ["info"]), (30, ["info", "warning"])])
def test_wait_for_a_certificate_is_a_warning_only_if_it_lasts(monkeypatch, empty_seconds, levels):
    sleeps = []
    monkeypatch.setattr(launch, "time", SimpleNamespace(sleep=sleeps.append))
    monkeypatch.setattr(launch, "signal", Mock())
    monkeypatch.setattr(launch, "is_key_pair_empty", lambda _: sum(sleeps) < empty_seconds)
    monkeypatch.setattr("cluster.process.grace.monotonic", lambda: sum(sleeps))
    with capture_logs() as lines:
        launch._wait_for_certificate(SimpleNamespace(certificate="tls.crt"))
    assert [line["log_level"] for line in lines] == levels
