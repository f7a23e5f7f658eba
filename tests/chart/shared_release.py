"""Small releases of the chart, one after the other on one API server."""

from collections.abc import Iterator
from typing import Final

import pytest

from tests.chart.cluster import HELM_VERSIONS, Cluster, running_cluster
from tests.chart.release import QUICK, Release
from tools.controlplane import Mode

SMALL: Final = {
    **QUICK,
    "replicas": 1,
    "webhook.drainSeconds": 1,
}
"""Values for tests that are not about several replicas."""
WEBHOOK_DOWN: Final = 'failed calling webhook "validate.usher.dev"'
"""The error of every write while the webhook is down."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with running_cluster(Mode.CRD_1_34, tmp_path_factory.mktemp("chart")) as cluster:
        yield cluster


@pytest.fixture
def release(cluster: Cluster, request: pytest.FixtureRequest) -> Iterator[Release]:
    """A test may name the helm program as the parameter."""
    release = Release(cluster, getattr(request, "param", HELM_VERSIONS[0]))
    yield release
    release.clear()
