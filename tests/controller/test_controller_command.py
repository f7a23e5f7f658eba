"""``usher controller`` before it reaches any API server."""

import errno
from pathlib import Path
from unittest.mock import Mock

import pytest

from cli.commands import controller
from cluster.process.listening import AddressError
from tests.cli.conftest import Usher


def test_inconsistent_lease_timings_are_a_usage_error(usher: Usher) -> None:
    run = usher("controller", "--renew-deadline", "20")
    assert run.exit_code == 2
    assert "--retry-period < --renew-deadline < --lease-duration" in run.stderr


def test_kubeconfig_is_required_outside_a_cluster(
    usher: Usher, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    run = usher("controller")
    assert run.exit_code == 2
    assert "Name a file with --kubeconfig" in run.stderr


def test_broken_or_missing_kubeconfig_exits_2(usher: Usher, tmp_path: Path) -> None:
    broken = tmp_path / "kubeconfig"
    for text in ("", "[]", "apiVersion: v1\nkind: Config\n", "{", "current-context: x\n"):
        broken.write_text(text)
        run = usher("controller", "--kubeconfig", broken)
        assert run.exit_code == 2, text
    run = usher("controller", "--kubeconfig", tmp_path / "missing")
    assert run.exit_code == 2


def test_a_dry_run_of_node_health_needs_node_health(usher: Usher) -> None:
    run = usher("controller", "--node-health-dry-run")
    assert run.exit_code == 2
    assert "--node-health-dry-run needs --node-health" in run.stderr


@pytest.mark.parametrize("requester", ["nodes", "nodes.k8s.io/health", "a/b/c", ""])
def test_invalid_node_health_requester_is_a_usage_error(usher: Usher, requester: str) -> None:
    run = usher("controller", "--node-health", "--node-health-requester", requester)
    assert run.exit_code == 2
    assert "'--node-health-requester': " in run.stderr


@pytest.mark.parametrize(
    ("error", "exit_code"),
    [
        (AddressError("127.0.0.1", 8081, OSError(errno.EADDRINUSE, "in use")), 2),
        (AddressError("127.0.0.1", 80, OSError(errno.EACCES, "denied")), 2),
        (OSError(errno.EMFILE, "Too many open files"), 3),
    ],
)
def test_only_a_failed_bind_is_blamed_on_the_health_port(usher, monkeypatch, error, exit_code):
    Path("config").write_text("{current-context: c, contexts: [{name: c, context: {}}]}")
    monkeypatch.setattr(controller, "launch", Mock(side_effect=error))
    run = usher("controller", "--kubeconfig", "config")
    assert run.exit_code == exit_code
    assert error.strerror in run.stderr
    assert ("--health-port" in run.stderr) == (exit_code == 2)


@pytest.mark.parametrize("selector", ["team=a", "[]", '{"matchLabels": 1}'])
def test_gate_namespace_selector_must_be_json(usher: Usher, selector: str) -> None:
    run = usher("controller", "--gate-namespace-selector", selector)
    assert run.exit_code == 2
    assert "is not a label selector in JSON" in run.stderr
