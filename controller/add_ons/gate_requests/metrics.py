"""The controller's metrics for gate requests."""

from prometheus_client import CollectorRegistry, Counter

from cluster.process.metrics import MetricFactory
from controller.metrics import PREFIX
from drain.hold.drain import WithdrawalCause


def withdrawals_counter(registry: CollectorRegistry) -> Counter:
    """Register the counter of withdrawn requests, by :class:`WithdrawalCause`."""
    counter = MetricFactory(registry, PREFIX).counter(
        "gate_evictions_withdrawn",
        "Requests withdrawn by the controller, by cause: silence (no retry), uncordoned, preempted "
        "(another caller needed the slot), or refused (a PDB refused the unready pod).",
        "cause",
    )
    for cause in WithdrawalCause:
        counter.labels(cause)
    return counter
