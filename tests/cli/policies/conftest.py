"""Fixtures for the tests of policies in ``usher test`` and ``usher validate``."""

import pytest

from cli.validation.repository import build


@pytest.fixture
def builds(monkeypatch):
    """The names of the directories that the real Kustomize has built."""
    names, run = [], build.Builder.build

    def record(builder, kustomization):
        if kustomization.directory.name not in names:
            names.append(kustomization.directory.name)
        return run(builder, kustomization)

    monkeypatch.setattr(build.Builder, "build", record)
    return names


@pytest.fixture(autouse=True)
def _policies_add_responders(pod_policies):
    """Many of these policies have responders, which the chart's defaults deny."""
