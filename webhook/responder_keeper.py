"""Reports a ServiceAccount's ignored change to a pod's responders in a warning and an Event."""

from typing import Final, NamedTuple

from cluster.event import Event, pod_reference
from cluster.recorder import Record
from rules.admission.kept_responders import keep_stored_responders
from rules.evaluate import EnforcementPolicy
from rules.model.api import PodReference
from rules.mutate import MutationResult
from rules.text.hazards import RESTARTS, TEMPLATE_DOCS
from webhook.review import Review

_REMEDY: Final = (
    "a pod's responders can only be set when it is created, so recreate the pod, or change its "
    f"template {RESTARTS}; see {TEMPLATE_DOCS}"
)


class KeptResponders(NamedTuple):
    patch: MutationResult
    warning: str


class ResponderKeeper:
    def __init__(self, policy: EnforcementPolicy, record: Record | None) -> None:
        """``record`` is None without a cluster. It limits the repeats of an Event."""
        self._policy = policy
        self._record = record

    def keep(self, review: Review) -> KeptResponders | None:
        """Return the patch that undoes the review's change to a pod's responders, if one is due."""
        request = review.request
        if request is None or request.old_object is None:
            return None
        patch = keep_stored_responders(request, self._policy)
        if not patch.made:
            return None
        (applied,) = patch.made
        if self._record is not None and not review.dry_run:
            message = f"Usher ignored a change by {review.user.name} and {applied.note}: {_REMEDY}."
            pod = PodReference(name=review.name, uid=request.old_object.metadata.uid)
            event = Event("RespondersNotChanged", message, is_warning=True)
            self._record(event, [pod_reference(review.namespace, pod)])
        return KeptResponders(patch, f"Usher {applied.note}: {_REMEDY} (rule {applied.mutation})")
