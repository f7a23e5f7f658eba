"""Fixtures for the tests of repositories."""

import pytest


@pytest.fixture(autouse=True)
def _policies_add_responders(pod_policies):
    """Many of these policies have responders, which the chart's defaults deny."""
