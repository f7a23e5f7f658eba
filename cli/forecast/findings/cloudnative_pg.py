"""A CloudNativePG primary that a drain can evict in the middle of its switchover.

Source: internal/controller/replicas.go of CloudNativePG.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from msgspec import structs

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.pods import subject_of
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.operators import CNPG_ROLE
from cli.forecast.preflight.waits import predict_wait
from drain.objects.pod import Pod

FINDINGS: Final = Findings()


@FINDINGS.note("unheld-primary")
def _unheld_primaries(forecast: Forecast) -> Iterator[Occurrence]:
    """No policy holds a CloudNativePG primary during its switchover.

    The primary leaves its PDB when the switchover begins, so a drain can evict it too early.

    Remedy: Apply `examples/policies/cloudnative-pg.yaml` in the database's namespace.
    See docs/policies.md#a-cloudnativepg-primary.
    """
    context = forecast.state.context
    if context.has_hidden_policies:
        return
    clusters = defaultdict[str, list[Pod]](list)
    for pod in forecast.state.pods:
        if pod.metadata.labels.get("cnpg.io/podRole") == "instance" and not pod.has_ended:
            clusters[subject_of(pod)].append(pod)
    for subject in dict.fromkeys(each.subject for each in forecast.gated):
        instances = clusters.get(subject, [])
        primaries = (pod for pod in instances if pod.metadata.labels.get(CNPG_ROLE) == "primary")
        # A single instance never switches over, so the policy would only delay it.
        if len(instances) > 1 and not all(_is_held(pod, context) for pod in primaries):
            yield Occurrence(
                subject,
                "has a primary that a drain can evict in the middle of its switchover",
                "apply examples/policies/cloudnative-pg.yaml in its namespace; see "
                "docs/policies.md#a-cloudnativepg-primary",
            )


def _is_held(primary: Pod, context: PreflightContext) -> bool:
    """Whether a policy holds the pod with the label that takes it out of its PDB."""
    labels = primary.metadata.labels | {CNPG_ROLE: "unhealthy"}
    switching = structs.replace(primary, metadata=structs.replace(primary.metadata, labels=labels))
    return predict_wait(switching, context).holds_now
