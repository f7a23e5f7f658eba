"""Every finding of ``usher check`` and of the preflight of ``usher drain``, in report order.

``make docs`` writes docs/findings.md from their docstrings.
"""

from typing import Final

from cli.forecast.finding import Finding
from cli.forecast.findings import (
    autoscaler,
    clients,
    cloudnative_pg,
    coverage,
    cron_jobs,
    expired_requests,
    grants,
    incomplete,
    installation,
    limits,
    lost_holds,
    object_quotas,
    order,
    outages,
    owners,
    policies,
    preflight,
    protection,
    replacements,
    rollouts,
    stops,
    surge,
)

FINDINGS: Final[dict[str, Finding]] = {
    finding.name: finding
    for finding in (
        *incomplete.FINDINGS,
        *installation.FINDINGS,
        *coverage.FINDINGS,
        *policies.FINDINGS,
        *autoscaler.FINDINGS,
        *preflight.FINDINGS,
        *cron_jobs.FINDINGS,
        *protection.FINDINGS,
        *outages.FINDINGS,
        *object_quotas.FINDINGS,
        *owners.FINDINGS,
        *rollouts.FINDINGS,
        *surge.FINDINGS,
        *clients.FINDINGS,
        *cloudnative_pg.FINDINGS,
        *replacements.FINDINGS,
        *order.FINDINGS,
        *stops.FINDINGS,
        *lost_holds.FINDINGS,
        *expired_requests.FINDINGS,
        *grants.FINDINGS,
        *limits.FINDINGS,
    )
}
