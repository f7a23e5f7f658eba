"""The controllers of the availability model's workloads whose owners change them.

They follow kube-controller-manager with its default settings.
"""

import math
from collections import Counter

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.availability_history import deletion_rank
from tests.gate.model.availability_scale_downs import needs_extra_replica
from tests.gate.model.availability_schedules import NEVER, Action, Moment

_REACTION_SECONDS = 0.02
_RECREATION_SECONDS = 2
"""For how long a workload that is deleted and created again does not exist."""
_FIRST_RETRY_SECONDS = 0.005
_LONGEST_RETRY_SECONDS = 1000


class Backoff:
    """The delay of client-go's work queue for one ReplicaSet or StatefulSet that is denied a pod.

    Each failure doubles it. A change of the object or of one of its pods causes an attempt at once,
    and a retry that is already queued keeps its time.
    """

    def __init__(self):
        self._delay, self.retry_time, self._state = _FIRST_RETRY_SECONDS, -NEVER, None

    def is_due(self, now, state):
        return now >= self.retry_time or state != self._state

    def note_failure(self, now, state):
        if now >= self.retry_time:
            self.retry_time = now + self._delay
        self._delay, self._state = min(2 * self._delay, _LONGEST_RETRY_SECONDS), state


class Owner:
    """Makes a workload's changes at their moments, and keeps its pods as they should be."""

    def __init__(self, cluster, workload):
        self._cluster, self._workload, self._spec = cluster, workload, workload.spec
        self._pending = [each for each in workload.spec.changes if each.after >= 0]
        self._is_sync_due = self._is_creation_due = False
        self._victim, self._quotas = None, []
        self._backoffs = {}
        """By revision, for the controllers whose last attempt was denied."""
        for change in workload.spec.changes:
            if change.moment is Moment.ANY_TIME and change.after < 0:
                cluster.at(BEGIN + change.after, self._apply, change)

    def notice(self, moment, pod=None):
        """A ReplicaSet may delete any of its ready pods. It chooses ``pod``, which has a turn."""
        for change in [each for each in self._pending if each.moment is moment]:
            self._pending.remove(change)
            self._victim = pod or self._victim
            self._cluster.at(self._cluster.seconds + change.after, self._apply, change)

    def wake(self):
        if not self._is_sync_due:
            self._is_sync_due = True
            self._cluster.at(self._cluster.seconds + _REACTION_SECONDS, self._sync)

    def _apply(self, change):
        cluster, workload = self._cluster, self._workload
        if not workload.exists:
            return
        cluster.log(self._spec, f"its owner's change: {change.action}")
        end = cluster.seconds + change.seconds
        if change.action is Action.RESTART:
            workload.revision += 1
            workload.unready_until[workload.revision] = end
            cluster.at(end, cluster.reconcile)
            cluster.reconcile()
        elif change.action is Action.PAUSE:
            self._pause(is_paused=True)
            cluster.at(end, lambda: self._pause(is_paused=False))
        elif change.action is Action.QUOTA:
            self._quotas.append((end, change.replicas))
            cluster.at(end, self.wake)
        elif change.action is Action.DELETE_POD:
            for pod in workload.active_pods[-1:]:
                pod.is_deleted_by_user = True
                cluster.delete(pod, "deleted by a user")
        elif change.action is Action.SCALE:
            self._scale(change.replicas)
        else:
            workload.exists, workload.wanted, workload.replicas = False, 0, 0
            for pod in workload.active_pods:
                cluster.delete(pod, "deleted with its workload")
            cluster.at(cluster.seconds + _RECREATION_SECONDS, self._recreate, change.replicas)

    def _pause(self, *, is_paused):
        self._workload.is_paused = is_paused
        self._cluster.reconcile()

    def _scale(self, replicas):
        # The API server stores nothing for a scale to the number that surge has just set.
        if replicas != self._workload.replicas:
            self._workload.wanted = replicas
            self._cluster.scale(self._workload, replicas)

    def _recreate(self, replicas):
        self._workload.exists = True
        self._workload.incarnation += 1
        self._scale(replicas)
        self._cluster.reconcile()

    def _sync(self):
        cluster, self._is_sync_due = self._cluster, False
        workload = self._workload
        workload.observed = workload.wishes
        for pod in self._surplus_pods():
            cluster.delete(pod, "deleted by its controller")
        cluster.on_change()
        workload.record_size(cluster.seconds)
        now, lacking = cluster.seconds, {revision for _, revision in self._missing_pods()}
        self._backoffs = {each: self._backoffs[each] for each in lacking & self._backoffs.keys()}
        if workload.is_denied and not self._backoffs:
            workload.denials.record(now, is_true=False)
            cluster.reconcile()
        has_pod = any(
            self._is_controlled(pod, each)
            for each in self._backoffs
            for pod in workload.active_pods
        )
        workload.backoffs.record(now, is_true=bool(self._backoffs) and self._has_quota())
        workload.promptable.record(now, is_true=has_pod and workload.backoffs.is_open)
        if any(map(self._is_attempt_due, lacking)) and not self._is_creation_due:
            self._is_creation_due = True
            allowed = max(now, BEGIN + self._spec.quota_seconds) if now >= BEGIN else now
            delay = 0 if self._backoffs else self._spec.recreation
            cluster.at(allowed + delay, self._create_missing_pods)

    def _has_quota(self):
        """Whether one more pod is allowed."""
        now = self._cluster.seconds
        limit = min((pods for end, pods in self._quotas if now < end), default=math.inf)
        return sum(now < pod.gone for pod in self._workload.pods) < limit

    def _is_controlled(self, pod, revision):
        return self._spec.kind == "StatefulSet" or pod.revision == revision

    def _state(self, revision):
        workload, now = self._workload, self._cluster.seconds
        pods = [pod.state(now) for pod in workload.pods if self._is_controlled(pod, revision)]
        return workload.replicas, workload.replica_sets.sizes[revision], pods

    def _is_attempt_due(self, revision):
        backoff = self._backoffs.get(revision)
        return backoff is None or backoff.is_due(self._cluster.seconds, self._state(revision))

    def _create_missing_pods(self):
        cluster, self._is_creation_due = self._cluster, False
        workload, now = self._workload, cluster.seconds
        due = [each for each in self._missing_pods() if self._is_attempt_due(each[1])]
        denied = set()
        for place, revision in due:
            if self._has_quota():
                cluster.log(cluster.create(workload, place, now, revision), "created")
            else:
                denied.add(revision)
        for revision in sorted({revision for _, revision in due}):
            backoff = self._backoffs.pop(revision, Backoff())
            if revision in denied:
                self._backoffs[revision] = backoff
                backoff.note_failure(now, self._state(revision))
                cluster.at(backoff.retry_time, self.wake)
        if denied and not workload.is_denied:
            cluster.log(self._spec, "its quota denies a pod")
        workload.denials.record(now, is_true=bool(self._backoffs))
        cluster.reconcile()

    def _surplus_pods(self):
        raise NotImplementedError

    def _missing_pods(self):
        """Return the place and the revision of each."""
        raise NotImplementedError


class ReplicaSetOwner(Owner):
    """A Deployment or an Argo Rollout with a ReplicaSet for each revision, or a bare ReplicaSet."""

    @property
    def _sizes(self):
        return self._workload.replica_sets.sizes

    def _pods(self, revision):
        return [pod for pod in self._workload.active_pods if pod.revision == revision]

    def _scale_replica_sets(self):
        workload, now = self._workload, self._cluster.seconds
        is_scaled = workload.replicas != workload.replica_sets.replicas
        if self._spec.kind == "Rollout" and workload.is_paused and not is_scaled:
            return  # unlike a paused Deployment, it keeps its old pods when all new ones are ready
        before, available = self._sizes.copy(), workload.ready_by_revision(now)
        workload.replica_sets.sync(
            workload.replicas, workload.revision, available, is_paused=workload.is_paused
        )
        if self._sizes != before:
            workload.splits.append((now, self._sizes.copy()))
            self._cluster.log(self._spec, f"its ReplicaSets are scaled to {dict(self._sizes)}")

    def _surplus_pods(self):
        self._scale_replica_sets()
        surplus = []
        for revision, size in self._sizes.items():
            surplus += sorted(self._pods(revision), key=self._rank, reverse=True)[size:]
        return surplus

    def _sync(self):
        super()._sync()
        workload, now = self._workload, self._cluster.seconds
        workload.needs_extra_replica.record(now, is_true=needs_extra_replica(workload, now))

    def _rank(self, pod):
        *facts, age = deletion_rank(pod)
        return *facts, pod is not self._victim, age

    def _missing_pods(self):
        lacking = self._sizes - Counter(pod.revision for pod in self._workload.active_pods)
        return [(0, revision) for revision in lacking.elements()]


class StatefulSetOwner(Owner):
    @property
    def _by_ordinal(self):
        return {pod.place: pod for pod in self._workload.pods if pod.gone > self._cluster.seconds}

    def _are_ready(self, ordinals):
        pods = self._by_ordinal
        return all(each in pods and pods[each].ready.is_open for each in ordinals)

    def _surplus_pods(self):
        workload, pods = self._workload, self._by_ordinal
        condemned = [pods[each] for each in sorted(pods) if each >= workload.replicas]
        if self._spec.is_ordered:
            if not self._are_ready(range(workload.replicas)):
                return []
            if condemned:
                return condemned[-1:]
        return [*condemned, *self._next_pod_to_update()]

    def _next_pod_to_update(self):
        pods = self._by_ordinal
        for ordinal in reversed(range(self._workload.replicas)):
            pod = pods.get(ordinal)
            if pod and pod.revision != self._workload.revision and pod.deleted == NEVER:
                return [pod]
            if not self._are_ready([ordinal]):
                break
        return []

    def _missing_pods(self):
        ordinals = [each for each in range(self._workload.replicas) if each not in self._by_ordinal]
        if self._spec.is_ordered:
            ordinals = [each for each in ordinals[:1] if self._are_ready(range(each))]
        return [(each, self._workload.revision) for each in ordinals]


def owner_of(cluster, workload):
    kind = StatefulSetOwner if workload.spec.kind == "StatefulSet" else ReplicaSetOwner
    return kind(cluster, workload)
