"""The start of the webhook's process."""

import resource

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
