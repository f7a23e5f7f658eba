"""Says which unready pods stay protected, and checks that the others go. It uses no code of Usher.

A pod stays protected if it has turned unready while it was held, or after its workload had lost
a pod to a drain. Where timing leaves a doubt, ``must_stay`` says no and ``may_stay`` says yes.
"""

from tests.gate.model.availability_history import INSTANT, UNANSWERED
from tests.gate.model.pod_judge import SLACK, Judge, delay_of

NOT_AT_ONCE = "was held although the drain cannot have made it unready"


def must_stay(pod, time):
    """Whether the pod is unready, and ``keepAvailable`` must still protect it."""
    since = _unready_since(pod, time)
    if since is None or pod.prepared or pod.spec.max_unavailable(since) is not None:
        return False
    calls = [call for call in pod.calls_in_attempt(time) if call.answered <= since]
    was_held = calls and calls[-1].denial not in ("", UNANSWERED) and since > pod.busy_until + SLACK
    return bool(was_held) or _lacks_evicted_pod(pod.workload, since)


def may_stay(pod, time):
    """Whether the pod is unready, and ``keepAvailable`` may still protect it."""
    since = _unready_since(pod, time)
    if since is None:
        return False
    return any(
        each.calls and each.calls[0].began <= since + SLACK
        for each in pod.workload.pods
        if each is pod or each.deleted <= since + SLACK
    )


def is_protected(pod, time):
    return bool(pod.ready.at(time)) or must_stay(pod, time)


def may_be_protected(pod, time):
    return bool(pod.ready.at(time)) or may_stay(pod, time)


def _unready_since(pod, time):
    """Return None unless the pod runs, and has been ready but is not."""
    if pod.ready.at(time) or time >= pod.deleted:
        return None
    return max((span.end for span in pod.ready if span.end <= time), default=None)


def _lacks_evicted_pod(workload, time):
    """Whether the drain had evicted a ready pod, and no pod had become ready since."""
    arrivals = [span.start for pod in workload.pods for span in pod.ready]
    return any(
        pod.is_evicted
        and pod.deleted <= time
        and pod.ready.at(pod.deleted - INSTANT)
        and len(set(workload.wanted_between(pod.deleted - SLACK, time))) == 1
        and not any(pod.deleted - SLACK <= each <= time for each in arrivals)
        for pod in workload.pods
    )


class UnreadyJudge(Judge):
    def __init__(self, cluster):
        super().__init__()
        self._cluster = cluster

    def check_workloads(self):
        for pod in self._cluster.pods:
            if pod.spec.is_service and (held := next(self._needless_denials(pod), None)):
                self.fail(held, f"{pod.name} {NOT_AT_ONCE}")

    def _needless_denials(self, pod):
        """A responder, or another policy, can hold any pod."""
        if pod.spec.has_responder or pod.spec.lists_surge:
            return
        delay = delay_of(self._cluster.scene)
        for call in pod.calls:
            start, end = call.began - delay, call.answered
            if call.denial in ("", UNANSWERED) or start < pod.busy_until or pod.deleted <= end:
                continue
            if not (pod.ready.overlaps(start, end) or may_stay(pod, end)):
                yield call.began
