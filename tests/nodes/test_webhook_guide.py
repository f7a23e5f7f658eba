"""docs/admission-webhook.md, command by command."""

import pytest

from tests.docs.webhook_guide import follow_guide
from tests.nodes.terminal import Terminal

pytestmark = pytest.mark.real_nodes


@pytest.mark.exhaustive  # tests/docs runs the page on a real API server
def test_webhook_guide_from_install_to_cleanup(cluster, restricted, tmp_path):
    follow_guide(Terminal(cluster, tmp_path))
    assert cluster.get("validatingwebhookconfigurations")["items"] == []
