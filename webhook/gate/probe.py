"""Answer the dry run with which ``usher check`` tests the path from an API server to the gate."""

from cluster.client import PROBE
from cluster.installation.registration.probe import format_gate_answer
from rules.admission.prediction import pod_settings_digest
from rules.evaluate import EnforcementPolicy
from rules.model.api import ApiType
from rules.model.decode import read
from rules.model.lifecycle.delete_options import DeleteOptions
from webhook.endpoints import PendingReview
from webhook.gate.answer import encode
from webhook.gate.decision import Answer, Decision, GateMode
from webhook.review import Review


class _Eviction(ApiType):
    delete_options: DeleteOptions = DeleteOptions()


def is_probe(review: Review) -> bool:
    """Whether this is a dry run for the probe's pod name. Raises DecodeError."""
    if review.name != PROBE:
        return False
    return review.dry_run or bool(read(_Eviction, review.raw).delete_options.dry_run)


def answer_probe(
    review: Review, mode: GateMode, secret: str, policy: EnforcementPolicy
) -> PendingReview:
    """Admit the dry run, with a warning that has the gate's state and a digest of its settings."""
    text = format_gate_answer(mode, secret, pod_settings_digest(policy))
    return PendingReview({}, lambda _: encode(review, Decision(Answer.WARN, "probe"), text))
