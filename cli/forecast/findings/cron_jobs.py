"""CronJobs that cannot run."""

from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from rules.catalog import GUARDS

FINDINGS: Final = Findings()


@FINDINGS.problem("cronjob-denied")
def _denied_cron_jobs(forecast: Forecast) -> Iterator[Occurrence]:
    """Usher would deny a CronJob's pods, so its runs do not start.

    Its pod template, or a policy that adds responders to its pods, breaks a newer rule or guard.
    That delays no drain, so a check of single nodes leaves it out.

    Remedy: Correct the CronJob's pod template or the policy, or set the guard to `warn` in that
    namespace.
    See docs/guards.md#a-replacement-that-usher-would-deny.
    """
    if forecast.selection:
        return
    for subject, denial in forecast.state.denied_cron_jobs.items():
        remedy = "change those policies" if denial.additions else "correct its job template"
        if (rule := denial.violation.rule) in GUARDS:
            namespace = subject.partition("/")[0]
            remedy += f". Or set the chart value enforceIn.{namespace}.{rule}=warn"
        yield Occurrence(
            subject, f"cannot run, because Usher denies its pods {denial.cause}", remedy
        )
