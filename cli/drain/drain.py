"""Execute a drain: cordon the nodes, request evictions, and wait."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import timedelta
from itertools import islice
from typing import Final

from cli.drain import out_of_order
from cli.drain.arrivals import UNCHECKED, UNCORDONED, Arrivals, is_uncordoned, read_node
from cli.drain.authorization import authorize_eviction
from cli.drain.planning import DrainHistory, DrainProgress, RemainingPod, drain_progress, plan_drain
from cli.drain.replacements import with_replacements_of
from cli.drain.retries import INVALID_CREDENTIALS, FailureTracker, ignoring_missing_object
from cli.drain.slot_queue import SlotQueue
from cli.drain.spec import DrainSpec
from cli.drain.stopping import DrainStop
from cli.drain.volumes import DetachWait
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.order import with_last_places
from cli.forecast.preflight.results import PreflightResult, check_pod
from cli.forecast.reading.preflight import holds_by_pod_uid
from cli.forecast.reading.targets import list_pods
from cli.status.live import StatusCache
from cli.status.overview import Phase, PodEviction, PodFilter
from cluster.backoff import TRANSIENT
from cluster.client import Cluster
from cluster.drain.call_annotations import THEN_EVICT_ANNOTATION
from cluster.drain.hold.pdbs import read_pdbs
from cluster.drain.hold.store import HoldStore
from cluster.failures import ClusterFailure, Conflict, Forbidden, NotFound, Rejected
from cluster.resources import EVICTION_REQUESTS, NODES, PODS
from cluster.responses.missing_permissions import is_permission_missing
from drain.hold.clock import running_waits
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.lifecycle.request_metadata import deadline_of
from rules.model.lifecycle.states import DEADLINE_EXCEEDED
from rules.text.texts import printable
from rules.text.times import ZERO

type Show = Callable[[DrainProgress], None]

MANAGER: Final = "usher-drain"
"""The field manager of the requests."""
_BATCH_SIZE: Final = 100
"""The most requests between two progress updates. A batch takes less than a second."""
_TICK_SECONDS: Final = 1.0
"""How often to refresh ages and slots when no watch event arrives."""
_DEBOUNCE_SECONDS: Final = 0.2
"""The minimum time between passes, because a drain changes hundreds of objects at once."""
_RETRY_INTERVAL: Final = timedelta(seconds=5)
"""The retry interval of ``--then-evict``, the same as in kubectl drain."""
_ORDER_CHECK_INTERVAL: Final = timedelta(seconds=5)
"""How often to check whether the drain waits for pods of later nodes. The check lists PDBs."""


class Drain:
    """Makes the API calls for one drain or ``usher evict``."""

    def __init__(
        self,
        cluster: Cluster,
        observer: StatusCache[Pod],
        order: DrainSpec,
        surroundings: PreflightContext,
        *,
        volumes: DetachWait,
    ) -> None:
        self._cluster = cluster
        self._cache = observer
        self._spec = order
        self._context = surroundings
        self._volumes = volumes
        self._history = DrainHistory(cluster.time.now())
        self._preflight_cache: dict[str, PreflightResult] = {}
        """Cached by pod UID, because the checks are slow and pods rarely change."""
        self._queue = SlotQueue(cluster, observer, order, MANAGER)
        self._selected: set[str] = set()
        """The UIDs of the pods that matched the pod selector."""
        self._authorized: set[str] = set()
        """The UIDs of the pods that passed a dry-run eviction."""
        self._judged = {pod.metadata.uid for pod in observer.pods().values()}
        """The UIDs of the pods whose replacements have been judged."""
        requests = observer.requests()
        self.earlier_requests = {
            pod.metadata.uid
            for pod in observer.pods().values()
            if pod.is_active and order.has_open_request(pod, requests)
        }
        """The UIDs of the pods for which an earlier run has left an open request."""
        self._arrivals = Arrivals(observer.pods().values())
        self._last_order_check = ZERO
        self._pod_failures = FailureTracker()
        """By pod UID. A final failure leaves that pod on its node."""
        self._failures = FailureTracker()
        """Of all other calls. A final failure ends the drain."""
        self.stop = DrainStop(cluster, observer, order, self._queue, self._history)

    @property
    def requested_pods(self) -> set[str]:
        """The UIDs of the pods for which this run has written or taken over a request."""
        return set(self._history.asked)

    async def select_pods(self) -> None:
        """Record which pods match ``--pod-selector`` now. Raises InputError or ClusterFailure.

        A watch with the selector would report a pod as deleted when a responder changes its labels,
        as a database switchover does.
        """
        if self._spec.pod_selector:
            pods = await list_pods(self._cluster, self._spec.nodes, self._spec.pod_selector)
            self._selected.update(pod.metadata.uid for pod in pods)

    def _is_target_pod(self, pod: Pod) -> bool:
        is_selected = not self._spec.pod_selector or pod.metadata.uid in self._selected
        return is_selected and self._spec.includes_pod(pod) and not self._arrivals.is_ignored(pod)

    def preflight_results(self) -> tuple[PreflightResult, ...]:
        """Return the preflight result of every targeted pod."""
        previous, self._preflight_cache = self._preflight_cache, {}
        targets = filter(self._is_target_pod, self._cache.pods().values())
        for pod in sorted(targets, key=lambda pod: (pod.spec.node_name, pod.key)):
            result = previous.get(pod.metadata.uid)
            if result is None or result.pod is not pod:
                result = check_pod(pod, self._context)
            self._preflight_cache[pod.metadata.uid] = result
        results = tuple(self._preflight_cache.values())
        if not self._spec.is_node_drain:
            return results
        return tuple(with_last_places(results, self._context))

    async def server_dry_run(self, *, is_complete: bool) -> None:
        """Dry-run the cordons and the first EvictionRequest, or all writes if ``is_complete``.

        Raises ClusterFailure for the first one that the API server rejects.
        """
        state = self.progress().standing
        due = (*state.due, *state.later)
        await self._cordon(dry_run=True)
        for pod in due if is_complete else due[:1]:
            with _ignoring_terminating_namespace():
                key, document = self._spec.request_key(pod), self._spec.request_document(pod)
                await self._cluster.apply(
                    EVICTION_REQUESTS, key, document, manager=MANAGER, dry_run=True
                )
                if is_complete:
                    await self._authorize_eviction(pod)

    async def wait_for_watches(self) -> None:
        """Wait until every watch is established. Raises ClusterFailure."""
        while True:
            with suppress(Forbidden, NotFound, Rejected):
                return await self._cache.wait_for_watches()
            self._check_cache()
            await asyncio.sleep(_DEBOUNCE_SECONDS)

    async def cordon(self) -> None:
        """Cordon all nodes. Raises ClusterFailure."""
        await self._cordon()
        self._history.cordoned = self._cluster.time.now()
        await self.select_pods()

    async def _cordon(self, *, dry_run: bool = False) -> None:
        for node in self._spec.nodes if self._spec.is_node_drain else ():
            change = {"spec": {"unschedulable": True}}
            cordoned = await self._cluster.merge(NODES, Key("", node), change, dry_run=dry_run)
            if self._spec.whole_nodes and not dry_run:
                self._arrivals.record_cordon(cordoned)

    async def run_until_done(self, show: Show) -> None:
        """Request evictions and wait until the drain is over. Safe to cancel."""
        while await self.reconcile_once(show):
            await asyncio.sleep(_DEBOUNCE_SECONDS)
            await self._cache.wait_for_change(_TICK_SECONDS)

    async def reconcile_once(self, show: Show) -> bool:
        """Show the progress and request the next evictions. Return False if the drain is over."""
        await self._check_arrivals()
        progress = self.progress()
        show(progress)
        self._check_cache()
        self._check_credentials()
        with self._retrying("requests"):  # the pods stay due
            await self._request_due_evictions(progress)
        if progress.overview.now - self._last_order_check >= _ORDER_CHECK_INTERVAL:
            self._last_order_check = progress.overview.now
            with self._retrying("order"):
                await self._start_awaited_pods(progress)
        await self._withdraw_remaining_requests(progress)
        await self._evict_after_deadline(progress)
        with suppress(ClusterFailure):  # the next pass tries again
            await self._queue.keep_after_deadline(progress.standing.waiting)
        if self._cache.pods_failure is not None:  # a pod may have arrived unseen
            return True
        if await self._volumes.check(progress.standing):
            show(progress)
        return (
            self._volumes.is_waiting
            or not progress.standing.is_over
            or bool(self._unchecked_pods())
        )

    def _unchecked_pods(self) -> list[Pod]:
        """Return the new pods whose node has yet to be read."""
        new = filter(self._arrivals.is_unchecked, self._cache.pods().values())
        return list(filter(self._is_target_pod, new))

    async def _check_arrivals(self) -> None:
        """Read each node that has new pods, to learn whether they are the drain's concern."""
        unchecked = self._unchecked_pods()
        for name in {pod.spec.node_name for pod in unchecked}:
            pods = [pod for pod in unchecked if pod.spec.node_name == name]
            is_drained = name not in self._volumes.unconfirmed
            with self._retrying(f"node/{name}"):  # the pods stay unchecked
                node = await read_node(self._cluster, name)
                refusals = self._arrivals.record_node(name, node, pods, is_drained=is_drained)
                self._history.refusals |= refusals

    def raise_if_cut_off(self) -> None:
        """Raise the ClusterFailure that keeps the drain from acting, or from seeing its pods."""
        for failure in self._cache.failures().values():
            if isinstance(failure, INVALID_CREDENTIALS):
                raise failure
        if self._cache.pods_failure is not None:
            raise self._cache.pods_failure

    def _check_cache(self) -> None:
        """Raise the ClusterFailure of a watch or poll that the API server keeps refusing."""
        for call, failure in self._cache.failures().items():
            self._record(call, failure)

    def _check_credentials(self) -> None:
        """End the drain if a pod's calls keep failing for a cause that all pods share."""
        for uid, failure in self._pod_failures.failures().items():
            if isinstance(failure, INVALID_CREDENTIALS) and self._pod_failures.is_final(uid):
                raise failure

    @contextmanager
    def _retrying(self, call: str) -> Iterator[None]:
        """Leave a failed step to a later pass, unless its failure is final."""
        try:
            yield
        except ClusterFailure as failure:
            self._record(call, failure)
        else:
            self._record(call, None)

    def _record(self, call: str, failure: ClusterFailure | None) -> None:
        self._failures.record(call, failure)
        if failure is not None and self._failures.is_final(call):
            raise failure

    def progress(self) -> DrainProgress:
        overview, history = self._cache.overview(PodFilter()), self._history
        denied = (
            replace(each, cause=history.denials.get(each.uid, each.cause))
            if each.phase is Phase.FAILED
            else each
            for each in overview.evictions
        )
        overview = overview._replace(evictions=list(denied))
        evictions = {each.uid: each for each in overview.evictions}
        results, unchecked = [], []
        for result in self.preflight_results():
            if result.is_skipped or not self._arrivals.is_unchecked(result.pod):
                results.append(result)
            else:
                unchecked.append(RemainingPod.from_pod(result.pod, UNCHECKED))
        requests = self._cache.requests()
        state = plan_drain(results, requests, evictions, self._spec, history, now=overview.now)
        state = state._replace(left=(*state.left, *unchecked))
        kept = (result.pod for result in results if result.is_kept)
        history.seen |= {pod.metadata.uid: pod for pod in (*state.unfinished, *kept)}
        history.running = tuple(pod for pod in state.unfinished if pod.is_active)
        for pod in state.waiting:
            history.asked.setdefault(pod.metadata.uid, ZERO)
        return drain_progress(overview, state)

    async def _request_due_evictions(self, progress: DrainProgress) -> None:
        """Create EvictionRequests for the pods that the user may evict, as far as PDBs allow."""
        history = self._history
        due = await self._skip_unjudged_pods(progress.standing.due)
        unchecked = (pod for pod in due if pod.metadata.uid not in self._authorized)
        await self._call_api_for_each_pod(self._authorize_eviction, unchecked)
        due = await self._skip_uncordoned_nodes(
            [p for p in due if p.metadata.uid in self._authorized]
        )
        if any(self._cache.failures().values()):
            self._queue.restart_answer_time()
        ready, blockers = await self._queue.plan(due, progress.overview.leadership)
        await self._call_api_for_each_pod(self._request_eviction, ready)
        history.blockers = blockers | {
            uid: printable(f"retrying after an error: {failure}")
            for uid, failure in self._pod_failures.failures().items()
        }

    async def _skip_unjudged_pods(self, due: Sequence[Pod]) -> list[Pod]:
        """Judge the replacements of the pods that came after the preflight, for the next pass.

        Return the other pods.
        """
        new = [pod for pod in due if pod.metadata.uid not in self._judged]
        judged = [pod for pod in due if pod.metadata.uid in self._judged]
        if new:
            with self._retrying("replacements"):  # the pods stay unjudged
                self._context = await with_replacements_of(self._cluster, self._context, new)
                self._judged.update(pod.metadata.uid for pod in new)
                self._preflight_cache = {
                    uid: result
                    for uid, result in self._preflight_cache.items()
                    if result.pod.key not in self._context.denied_replacements
                }
        return judged

    async def _start_awaited_pods(self, progress: DrainProgress) -> None:
        """Let the pods of later nodes go early if the current nodes wait for them."""
        state, now = progress.standing, progress.overview.now
        held = {uid for uid, result in self._preflight_cache.items() if result.wait.holds_now}
        started = {pod.metadata.namespace for pod in state.started}
        for namespace in started & {pod.metadata.namespace for pod in state.later}:
            protection = out_of_order.Protection(await read_pdbs(self._cluster, namespace), held)
            local = out_of_order.pods_in_namespace(state, namespace)
            awaited = list(out_of_order.unready_pods_that_block(local, protection))
            if standbys := out_of_order.movable_standbys(local, protection):
                pods = await self._cluster.list(PODS, Pod, namespace)
                nodes = set(self._spec.nodes) - self._arrivals.done_nodes
                awaited += [
                    pod
                    for pod in standbys
                    if out_of_order.can_move_standby(pod, pods, nodes, self._history, now)
                ]
            self._history.out_of_order.update(pod.metadata.uid for pod in awaited)

    async def _withdraw_remaining_requests(self, progress: DrainProgress) -> None:
        """Withdraw the queued and expired requests of the pods that the drain has given up on.

        A pod that it keeps may also have an open request from an earlier run.
        """
        if not progress.standing.left:
            return
        evictions = self._cache.overview(PodFilter()).evictions
        expired = {each.uid for each in evictions if _has_only_expired_request(each, self._spec)}
        kept = {uid for uid, result in self._preflight_cache.items() if result.is_kept}
        unwanted = expired | (kept & self.earlier_requests)
        for left in progress.standing.left:
            pod = self._history.seen.get(left.uid)
            if pod and (left.uid in unwanted or self._queue.has_queued(pod)):
                self._history.refusals[left.uid] = left.reason
                with suppress(ClusterFailure):  # without renewals, the leader withdraws it
                    await self._queue.leave(pod)
                    self.earlier_requests.discard(left.uid)

    async def _skip_uncordoned_nodes(self, due: Sequence[Pod]) -> list[Pod]:
        """Give up on the pods whose node has been uncordoned, and return the others."""
        refusals = self._history.refusals
        for name in {pod.spec.node_name for pod in due if self._spec.is_node_drain}:
            if is_uncordoned(await read_node(self._cluster, name)):
                uids = (pod.metadata.uid for pod in due if pod.spec.node_name == name)
                refusals |= dict.fromkeys(uids, UNCORDONED)
        return [pod for pod in due if pod.metadata.uid not in refusals]

    async def _call_api_for_each_pod(
        self, call: Callable[[Pod], Awaitable[None]], pods: Iterable[Pod]
    ) -> None:
        """Make an API call for each pod in a batch, and give up on pods that fail permanently."""
        failures = self._pod_failures

        async def call_or_give_up(pod: Pod) -> None:
            uid = pod.metadata.uid
            try:
                with _ignoring_terminating_namespace():
                    await call(pod)
            except ClusterFailure as failure:
                failures.record(uid, failure)
                if failures.is_final(uid) and not isinstance(failure, INVALID_CREDENTIALS):
                    reason = f"cannot be evicted: {failure.explanation}"
                    self._history.refusals[uid] = printable(reason)
            else:
                failures.record(uid, None)

        due = (pod for pod in pods if failures.is_due(pod.metadata.uid))
        await asyncio.gather(*map(call_or_give_up, islice(due, _BATCH_SIZE)))

    async def _authorize_eviction(self, pod: Pod) -> None:
        # The watch will show that the pod is gone, or that another one has its name.
        with suppress(Conflict), ignoring_missing_object(pod.metadata.name):
            await authorize_eviction(self._cluster, pod, self._spec.delete_options)
            self._authorized.add(pod.metadata.uid)

    async def _request_eviction(self, pod: Pod) -> None:
        with suppress(Conflict):  # the pod stays due
            await self._queue.request(pod)
            self._history.asked[pod.metadata.uid] = self._cluster.time.now().replace(microsecond=0)

    async def _evict_after_deadline(self, progress: DrainProgress) -> None:
        """For ``--then-evict``, call ``pods/eviction`` after the deadline. PDBs still apply."""
        now, spec, history = progress.overview.now, self._spec, self._history
        if not spec.then_evict or not spec.is_past_deadline(now):
            return
        waiting = holds_by_pod_uid(
            running_waits(self._cache.holds(), now), progress.standing.waiting
        )
        for pod in progress.standing.waiting:
            uid = pod.metadata.uid
            if pod.is_terminating or now - history.attempts.get(uid, ZERO) < _RETRY_INTERVAL:
                continue
            history.attempts[uid] = now
            with (
                self._retrying(uid),
                suppress(Conflict, NotFound),
                _ignoring_terminating_namespace(),
            ):
                try:
                    if uid in waiting:
                        await self._override_wait(pod)
                    await self._cluster.evict(
                        pod.key,
                        uid,
                        spec.delete_options,
                        annotations={THEN_EVICT_ANNOTATION: "true", **spec.call_annotations(pod)},
                    )
                except (Rejected, *TRANSIENT) as denial:
                    history.denials[uid] = printable(str(denial))

    async def _override_wait(self, pod: Pod) -> None:
        uid = pod.metadata.uid
        try:
            await HoldStore(self._cluster).override(pod.metadata.namespace, uid)
        except Forbidden as denied:
            if not is_permission_missing(denied):
                raise
            self._history.refusals[uid] = f"is held by a policy: {denied.explanation}"


@contextmanager
def _ignoring_terminating_namespace() -> Iterator[None]:
    """Ignore Forbidden errors from a terminating namespace, whose pods are deleted anyway."""
    try:
        yield
    except Forbidden as denied:
        if not denied.is_terminating:
            raise


def _has_only_expired_request(eviction: PodEviction, spec: DrainSpec) -> bool:
    """Whether the pod's only request has this command's deadline, and its Eviction has expired.

    Beside other requests, a withdrawal could restart the eviction, so the leader decides.
    """
    if eviction.failure is None or eviction.failure.reason != DEADLINE_EXCEEDED:
        return False
    requests = [(each.spec.requester, deadline_of(each)) for each in eviction.requests]
    return requests == [(spec.requester, spec.deadline)]
