"""Find the occurrences of a finding in the forecast."""

from collections.abc import Iterable, Iterator

from cli._check.forecast import Forecast
from cli._check.pods import subject_of
from cli._finding import Finding, Occurrence
from cli.preflight.pods import DrainedPod
from cli.preflight.results import _Remark


def find_occurrences(finding: Finding, forecast: Forecast) -> Iterable[Occurrence]:
    if finding.find:
        return finding.find(forecast)
    if finding.flag:
        return _missing_flag(finding, forecast)
    return (occurrence for _, occurrence in pod_occurrences(finding, forecast))


def pod_occurrences(
    finding: Finding, forecast: Forecast
) -> Iterator[tuple[DrainedPod, Occurrence]]:
    """Without Usher, or without its gate, only what ``kubectl drain`` would meet matters."""
    is_installed = forecast.state.is_installed
    for each in forecast.evictions:
        result = each.declared if is_installed and not each.is_excluded else each.result
        for remark in result.remarks:
            if remark.reason == finding.name and remark.remedy and isinstance(remark, _Remark):
                yield each.pod, Occurrence(each.subject, remark.summary, remark.remedy)


def _missing_flag(finding: Finding, forecast: Forecast) -> Iterator[Occurrence]:
    """Name the pods for which ``kubectl drain`` refuses to start without the finding's flag."""
    for pod in forecast.pods:
        is_checked = not pod.has_ended and (finding.ends_look or not pod.stays_on_node)
        if is_checked and (found := finding.look(pod, forecast.state.context)):
            yield Occurrence(subject_of(pod), found.text, found.remedy)
