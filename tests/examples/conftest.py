"""Namespaces for databases, on hardened clusters whose webhook has every guard set to deny."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.cli.conftest import usher
from tests.controller.program import Program, controller, prepared_cluster
from tests.e2e.cluster import Cluster
from tests.examples.responding import Database
from tools.controlplane import Mode

__all__ = ["controller", "usher"]


@pytest.fixture(scope="module", params=[Mode.NATIVE, Mode.CRD_1_34, Mode.CRD], ids=str)
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    with prepared_cluster(request.param, hardened=True, restricted=True) as cluster:
        yield cluster


@pytest.fixture
def database(cluster: Cluster, controller: Program, tmp_path: Path) -> Iterator[Database]:
    """A new namespace, with a running controller and webhook."""
    database = Database(cluster, tmp_path)
    yield database
    database.go_on()  # commands whose responder was killed wait for it
