"""The released charts, as archives that Helm installs. Never edit them.

Each was made with ``git archive --prefix=usher/ COMMIT:charts/usher``, leaving out the README and
the dashboard.
"""

import tarfile
from pathlib import Path
from typing import Any, Final

import yaml

FIRST: Final = Path(__file__).parent / "364830d.tgz"
SECOND: Final = Path(__file__).parent / "8649b1b.tgz"
RELEASED: Final = (FIRST, SECOND)


def default_values(chart: Path) -> dict[str, Any]:
    """Read values.yaml from a chart archive."""
    with tarfile.open(chart) as archive:
        file = archive.extractfile("usher/values.yaml")
        assert file is not None
        return dict(yaml.load(file, yaml.CSafeLoader))
