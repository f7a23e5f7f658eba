"""Determines the responders that a pod's eviction starts with.

``spec.evictionResponders`` takes precedence over the annotation. A pod that predates the webhook
can have an invalid list. Its eviction is then invalid, because no valid status could list it.
"""

from datetime import datetime

from rules.evaluate import evaluate
from rules.field import Path
from rules.model.api import RESPONDERS_ANNOTATION, EvictionResponder, ObjectMeta, Pod, PodSpec
from rules.model.request import Operation, Request
from rules.pod.responder_lists import responder_lists
from rules.rule_parts.mutation import ApiMode


def effective_responders_pod(pod: Pod, mode: ApiMode = ApiMode.AUTO) -> Pod:
    """Return a Pod with only the responder list that counts: the spec field or the annotation."""
    if pod.spec.eviction_responders and mode is not ApiMode.CRD:
        return Pod(spec=PodSpec(eviction_responders=pod.spec.eviction_responders))
    text = pod.metadata.annotations.get(RESPONDERS_ANNOTATION)
    if text is None or mode is ApiMode.NATIVE:
        return Pod()
    return Pod(metadata=ObjectMeta(annotations={RESPONDERS_ANNOTATION: text}))


def responders_of(declaration: Pod) -> tuple[EvictionResponder, ...]:
    """Return the responders that a pod declares, or none if they are unreadable."""
    native, annotated = responder_lists(declaration, Path())
    return native.responders or annotated.responders


def responder_list_error(declaration: Pod, now: datetime) -> str | None:
    """Return the first validation error in a pod's list of responders, if any."""
    if declaration == Pod():
        return None
    request = Request(operation=Operation.CREATE, object=declaration, now=now)
    return next((str(violation.error) for violation in evaluate(request).denied), None)
