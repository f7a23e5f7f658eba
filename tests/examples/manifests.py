"""The example manifests that the manual links to."""

import yaml

from tests.e2e.api import Object
from tests.examples.shell import ROOT, role_example

EXAMPLES = sorted((ROOT / "examples/policies").glob("*.yaml"))


def rights() -> list[Object]:
    """The manifest that docs/controller.md links to."""
    return list(yaml.safe_load_all(role_example("controller")))
