"""Fixtures for the tests of certificates."""

from time import monotonic

import pytest

from tests.fakes.certificate_cluster import World


@pytest.fixture(autouse=True)
def _world_clock(monkeypatch):
    """Once a test has made a fake world, agents read the monotonic clock of that world."""

    def seconds():
        return World.newest.steady if World.newest else monotonic()

    monkeypatch.setattr(World, "newest", None)
    for module in ("certs.agent", "cluster.process.grace"):
        monkeypatch.setattr(f"{module}.monotonic", seconds)
