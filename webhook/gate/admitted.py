"""Label the eviction calls that the gate admits.

The chart's admission policies deny a call without this label if its pod is held or its namespace is
covered, so a failed call to the gate releases no such pod. A label, unlike an annotation, lets an
object selector skip them before the API server collects their parameters.
"""

from base64 import b64encode
from typing import Any, Final

from msgspec import json

from rules.model.facts import Facts
from webhook.endpoints import PendingReview
from webhook.review import Review

ADMITTED_LABEL: Final = "usher.dev/admitted"


def _patch(path: str, value: Any) -> dict[str, str]:
    operations = json.encode([{"op": "add", "path": path, "value": value}])
    return {"patchType": "JSONPatch", "patch": b64encode(operations).decode()}


_ADD_FIRST_LABEL: Final = _patch("/metadata/labels", {ADMITTED_LABEL: "true"})
_ADD_LABEL: Final = _patch(f"/metadata/labels/{ADMITTED_LABEL.replace('/', '~1')}", "true")


def label_if_admitted(review: Review, pending: PendingReview) -> PendingReview:
    """Add the label's patch to the gate's answer, if that admits the call. Raises DecodeError."""
    labels = review.metadata().labels
    if ADMITTED_LABEL in labels:
        return pending

    def decide(facts: Facts) -> bytes:
        body = pending.decide(facts)
        answer = json.decode(body)
        if not answer["response"]["allowed"]:
            return body
        answer["response"] |= _ADD_LABEL if labels else _ADD_FIRST_LABEL
        return json.encode(answer)

    return pending._replace(decide=decide)
