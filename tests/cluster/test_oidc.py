"""Saving refreshed OIDC tokens never damages the kubeconfig."""

import subprocess
import sys

import pytest
import yaml

from cluster.credentials.oidc import _save_tokens

KUBECONFIG = "id-token: expired-token\ncurrent-context: production\n"

SAVE_WITHOUT_SPACE = """
import pathlib, resource, sys
from cluster.credentials.oidc import _save_tokens

file = pathlib.Path(sys.argv[1])
resource.setrlimit(resource.RLIMIT_FSIZE, (file.stat().st_size + 10,) * 2)
_save_tokens(file, {"id-token": "expired-token"}, {"id-token": "x" * 100})
"""


@pytest.mark.parametrize("token", ["x", "x" * 100], ids=["shorter", "longer"])
def test_only_the_token_changes(tmp_path, token):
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
