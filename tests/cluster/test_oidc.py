"""Saving refreshed OIDC tokens never damages the kubeconfig."""

import errno
import os
import subprocess
import sys
from unittest.mock import Mock

import pytest
import yaml

from cluster.connection.credentials.oidc import _save_tokens

KUBECONFIG = "id-token: expired-token\ncurrent-context: production\n"

SAVE_WITHOUT_SPACE = """
import pathlib, resource, sys
from cluster.connection.credentials.oidc import _save_tokens

file = pathlib.Path(sys.argv[1])
resource.setrlimit(resource.RLIMIT_FSIZE, (file.stat().st_size + 10,) * 2)
_save_tokens(file, {"id-token": "expired-token"}, {"id-token": "x" * 100})
"""


@pytest.mark.parametrize("token", ["x", "x" * 100], ids=["shorter", "longer"])
def test_saving_a_refreshed_token_changes_nothing_else_in_the_kubeconfig(tmp_path, token):
    file = tmp_path / "config"
    file.write_text(KUBECONFIG)
    _save_tokens(file, {"id-token": "expired-token"}, {"id-token": token})
    assert file.read_text() == KUBECONFIG.replace("expired-token", f'"{token}"')


def test_kubeconfig_is_intact_if_the_new_token_does_not_fit(tmp_path):
    file = tmp_path / "config"
    file.write_text(KUBECONFIG)
    log = subprocess.check_output([sys.executable, "-c", SAVE_WITHOUT_SPACE, file], text=True)
    assert "cannot save the refreshed OIDC tokens" in log
    assert yaml.safe_load(file.read_text()) == yaml.safe_load(KUBECONFIG)


def test_a_concurrent_reader_sees_the_whole_old_file(tmp_path):
    file = tmp_path / "config"
    file.write_text(KUBECONFIG)
    with file.open("rb", buffering=0) as reader:
        start = reader.read(15)
        _save_tokens(file, {"id-token": "expired-token"}, {"id-token": "x" * 100})
        assert start + reader.read() == KUBECONFIG.encode()


def test_symlink_and_mode_are_kept(tmp_path):
    file, link = tmp_path / "config", tmp_path / "link"
    file.write_text(KUBECONFIG)
    file.chmod(0o640)
    link.symlink_to(file)
    _save_tokens(link, {"id-token": "expired-token"}, {"id-token": "x"})
    assert link.is_symlink()
    assert yaml.safe_load(file.read_text())["id-token"] == "x"
    assert file.stat().st_mode & 0o777 == 0o640
    assert sorted(tmp_path.iterdir()) == [file, link]


@pytest.mark.parametrize("obstacle", ["bind mount", "hard link"])
def test_a_file_that_cannot_be_replaced_is_overwritten(tmp_path, monkeypatch, obstacle):
    file = tmp_path / "config"
    file.write_text(KUBECONFIG)
    inode = file.stat().st_ino
    if obstacle == "hard link":
        (tmp_path / "link").hardlink_to(file)
    else:
        monkeypatch.setattr(os, "replace", Mock(side_effect=OSError(errno.EBUSY, "busy")))
    _save_tokens(file, {"id-token": "expired-token"}, {"id-token": "x" * 100})
    assert file.stat().st_ino == inode
    assert file.read_text() == KUBECONFIG.replace("expired-token", f'"{"x" * 100}"')
    assert not list(tmp_path.glob(".config*"))
