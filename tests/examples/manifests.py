"""The example manifests that the manual links to."""

import yaml

from tests.e2e.api import Object
from tests.examples.shell import ROOT, role_example

EXAMPLES = sorted((ROOT / "examples/policies").glob("*.yaml"))


def rights() -> list[Object]:
    """The controller's permissions, for an installation without the chart."""
    return list(yaml.safe_load_all(role_example("controller")))
