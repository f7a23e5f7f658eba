import os

import pytest

from tests.nodes.cluster import KUBECONFIG_VARIABLE, SYSTEM, Cluster


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    if KUBECONFIG_VARIABLE not in os.environ:
        pytest.skip(f"run `make test-nodes`, or set {KUBECONFIG_VARIABLE} to a disposable cluster")
    return Cluster(tmp_path_factory.mktemp("home"))


@pytest.fixture
def restricted(cluster):
    """Enforce that level of Pod Security in the namespace that the guides use."""
    label = "pod-security.kubernetes.io/enforce"
    cluster.kubectl("label", "namespace", "default", f"{label}=restricted")
    yield
    cluster.kubectl("label", "namespace", "default", f"{label}-")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """Add the state of the cluster to a failure."""
    report = yield
    if report.failed and (cluster := item.funcargs.get("cluster")):
        for command in (
            "get pods,evictionrequests,evictions -A -o wide",
            "events -A --types=Warning",
            f"logs -n {SYSTEM} -l app.kubernetes.io/part-of=usher --all-containers --prefix",
        ):
            try:
                report.sections.append((command, cluster.kubectl(*command.split())))
            except AssertionError as error:
                report.sections.append((command, str(error)))
    return report
