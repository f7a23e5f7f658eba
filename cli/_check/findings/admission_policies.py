"""Whether admission policies limit Usher's own permissions, as the chart intends."""

from collections.abc import Iterator
from typing import Final

from cli._check.forecast import Forecast
from cli._finding import Findings, Occurrence
from cluster._patch_limits import REMEDY

FINDINGS: Final = Findings()


@FINDINGS.problem("admission-policy-missing")
def _missing_policies(forecast: Forecast) -> Iterator[Occurrence]:
    """Usher has a permission to patch, without the admission policy that limits it."""
    for each in forecast.state.missing_policies:
        yield Occurrence(f"ValidatingAdmissionPolicy/{each.name}", each.message, REMEDY)
