"""docs/quick-start.md, command by command: real helm and kubectl, the chart's pods as processes."""

import re
import time
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

import pytest

from tests.chart.cluster import Cluster, running_cluster
from tests.controlplane import Mode, binary_path
from tests.examples.shell import ROOT, blocks, page, run_shell

pytestmark = pytest.mark.e2e

PAGE: Final = page("quick-start.md")
SCRIPTS: Final = blocks(PAGE, "sh")
_EVICTIONS: Final = "/apis/lifecycle.k8s.io/v1alpha1/namespaces/default/evictions"
_REGISTRATION: Final = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with running_cluster(Mode.CRD, tmp_path_factory.mktemp("quick-start")) as cluster:
        yield cluster


def _run(cluster: Cluster, folder: Path, script: str) -> str:
    """Type ``script`` in ``folder``; what has been printed, once it has ended well."""
    run = run_shell(
        f"cd {folder}\n{script}",
        folder / uuid.uuid4().hex,
        folder / "bin",
        KUBECONFIG=str(cluster.plane.kubeconfig()),
        HOME=str(folder),
        HELM_NAMESPACE="",
    )
    assert run.returncode == 0, f"{script}\n{run.stdout}{run.stderr}\n{cluster.why()}"
    return run.stdout + run.stderr


def _written(folder: Path) -> None:
    """Programs, the chart, and the files that the page shows."""
    (folder / "bin").mkdir()
    for name in ("helm", "kubectl"):
        (folder / "bin" / name).symlink_to(binary_path(name))
    (folder / "charts").symlink_to(ROOT / "charts")
    for name, language in (("db.yaml", "yaml"), ("failover.py", "python")):
        (text,) = blocks(PAGE, language)
        (folder / name).write_text(text)


def test_from_installing_to_uninstalling(cluster: Cluster, tmp_path: Path) -> None:
    build, install, register, drain, status, clean_up = SCRIPTS
    assert build.startswith("make image")  # nothing can build one here
    _written(tmp_path)
    _run(cluster, tmp_path, install)
    with ThreadPoolExecutor() as threads:
        # One terminal: what it has started and named is there until the end.
        terminal = threads.submit(_run, cluster, tmp_path, f"{register}\n{drain}\n{clean_up}")
        shown = ""
        while not terminal.done() and "db.example.com/failover" not in shown:
            if cluster.call("GET", _EVICTIONS)["items"]:
                shown = _run(cluster, tmp_path, status)
            time.sleep(0.5)
        printed = terminal.result()
    assert "db.example.com/failover" in shown
    (output,) = blocks(PAGE, "text")
    for line in output.splitlines():
        assert re.search(".*".join(map(re.escape, line.split("…"))), printed), printed
    assert not cluster.exists("/apis/apps/v1/namespaces/default/statefulsets/db")
    assert _policies(cluster) == {}
    assert len(cluster.call("GET", _EVICTIONS)["items"]) == 1, "one drain, one eviction"


def _policies(cluster: Cluster) -> dict[str, str]:
    """Webhook → its failurePolicy."""
    found = cluster.call("GET", _REGISTRATION)["items"]
    return {hook["name"]: hook["failurePolicy"] for each in found for hook in each["webhooks"]}
