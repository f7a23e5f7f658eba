"""Watches one responder's Evictions, and starts and cancels its handler and undo hooks."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from itertools import islice
from typing import Final

from usher_responder._metrics import ACTIVE, TURNS
from usher_responder._responder import Responder
from usher_responder._summary import (
    DELETED,
    Summary,
    Unreadable,
    find_superseded,
    oldest_first,
    summarize,
)
from usher_responder._turn import GiveUp, Turn, Work, backoff_delays
from usher_responder.evictions import (
    ClusterError,
    Evictions,
    ForbiddenError,
    MissingError,
    UndecidedForbiddenError,
)
from usher_responder.protocol import SILENCE, Pod, State

_HANDLER_ATTEMPTS: Final = 50
"""With backoff, enough attempts to outlast the 20-minute heartbeat timeout."""
_UNDO_ATTEMPTS: Final = 10
"""About two minutes of retries. The pod's next turn waits for them."""
_LATE_EVICTION_SECONDS: Final = 30.0
"""How long a drain may need to evict a pod after a deadline. Drain tools retry within 20 s."""
_WATCH_LAG_SECONDS: Final = 5.0
"""A watch is replaced if it stays silent for this long after a read has shown a change."""

_log = logging.getLogger("usher_responder")


@dataclass(slots=True)
class _TurnTask:
    """The task that runs a handler or undo hook for one Eviction, and that Eviction's progress."""

    pod: Pod
    turn: Turn | None = None
    """Set, like ``task``, only while the task runs."""
    task: asyncio.Task[None] | None = None
    is_completed: bool = False
    """Whether the Eviction shows the responder's ``completionTime``."""
    is_final: bool = False
    """Whether the Eviction has ended, so that further updates are ignored."""
    is_over: bool = False
    """Whether the API server has shown or stored the end of the turn."""
    end_cause: str = ""
    """Why the task was cancelled."""

    def cancel(self, cause: str) -> None:
        """Cancel the task only once: a second cancellation would interrupt its cleanup."""
        self.is_over = True
        if self.task and self.turn and self.turn.stop():
            self.end_cause = cause
            self.task.cancel()


@dataclass(slots=True)
class _PodTasks:
    """One pod's unfinished tasks. The lock makes them run in the order in which they started."""

    jobs: dict[asyncio.Task[None], _TurnTask] = field(default_factory=dict)
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class ResponderRunner:
    """Runs one responder: concurrently for different pods, in sequence for the same pod."""

    def __init__(self, responder: Responder, evictions: Evictions) -> None:
        self._responder = responder
        self._evictions = evictions
        self._jobs: dict[str, _TurnTask] = {}
        """By Eviction UID. Kept while the pod may stay, so that nothing runs twice."""
        self._running: dict[Pod, _PodTasks] = {}
        self._undoable: dict[Pod, tuple[Summary, Work]] = {}
        """Each pod's latest Eviction, and the hook to run if the pod outlasts it."""
        self._unreadable: set[str] = set()
        """The UIDs of the Evictions that were logged as unreadable."""
        self._watch_limit: asyncio.Timeout | None = None
        self.trouble: str | None = f"the Evictions of {responder.name} are not listed yet"
        """Why the watch is not working, or None if it is."""

    async def run(self) -> None:
        """Run until cancelled, then cancel all handlers and wait for them."""
        backoff = backoff_delays()
        try:
            while True:
                try:
                    await self._follow_until_interrupted()
                    backoff = backoff_delays()
                except ClusterError as error:
                    self.trouble = f"cannot watch the Evictions of {self._responder.name}: {error}"
                    _log.warning(self.trouble)
                    await asyncio.sleep(next(backoff))
        finally:
            self._undoable.clear()  # so that no timer starts a hook
            pods = self._running.values()
            running = {task: job for pod in pods for task, job in pod.jobs.items()}
            for job in running.values():
                job.cancel("the responder is stopping")
            await asyncio.gather(*running, return_exceptions=True)

    async def _follow_until_interrupted(self) -> None:
        try:
            async with asyncio.timeout(None) as limit:
                self._watch_limit = limit
                await self._list_and_watch()
        except TimeoutError:
            if not limit.expired():
                raise
        finally:
            self._watch_limit = None

    def _on_missed_end(self, job: _TurnTask) -> None:
        """Cancel a handler whose end the watch has not delivered, and doubt that watch."""
        if job.is_over:
            return
        job.cancel("a read has shown that it is over")
        is_open = getattr(self._evictions, "is_watch_open", True)  # a renewal can be slow
        if is_open and self._watch_limit and self._watch_limit.when() is None:
            self._watch_limit.reschedule(asyncio.get_running_loop().time() + _WATCH_LAG_SECONDS)

    def _trust_watch(self) -> None:
        if self._watch_limit and not self._watch_limit.expired():
            self._watch_limit.reschedule(None)

    async def _list_and_watch(self) -> None:
        # A turn that ends while the list is under way may rightly be listed as active.
        over = {uid for uid, job in self._jobs.items() if job.is_over}
        read = partial(summarize, responder=self._responder.name)
        async with self._evictions.follow(self._responder.name, read=read) as (listed, events):
            self.trouble = None
            self._on_listed(listed, over)
            listed.clear()  # the list would live as long as the watch
            async for eviction, is_deleted in events:
                self._trust_watch()
                summary = read(eviction)
                if is_deleted:
                    self._on_deleted(summary.uid)
                elif isinstance(summary, Unreadable):
                    self._on_unreadable(summary)
                else:
                    self._on_changed(summary)

    def _on_listed(self, listed: list[Summary | Unreadable], over: set[str]) -> None:
        for uid in (self._jobs.keys() | self._unreadable) - {each.uid for each in listed}:
            self._on_deleted(uid)
        for each in listed:
            if isinstance(each, Unreadable):
                self._on_unreadable(each)
            else:
                self._forget_restored_turn(each, over)
        # A pod's earlier turn is undone before its next turn starts.
        ordered = oldest_first(listed)
        superseded = find_superseded(ordered)
        for eviction in ordered:
            self._on_changed(eviction, may_undo=eviction.uid not in superseded)

    def _forget_restored_turn(self, eviction: Summary, over: set[str]) -> None:
        """Let a turn run again if an etcd restore has taken back its start or its end."""
        if eviction.state is State.WAITING:
            self._on_deleted(eviction.uid, eviction.end_cause)
        elif eviction.state is State.ACTIVE and eviction.uid in over:
            del self._jobs[eviction.uid]

    def _on_unreadable(self, eviction: Unreadable) -> None:
        """Log the Eviction once. Its state is unknown, so no turn starts, ends or is undone."""
        if eviction.uid not in self._unreadable:
            self._unreadable.add(eviction.uid)
            _log.error(eviction.problem)

    def _on_changed(self, eviction: Summary, *, may_undo: bool = True) -> None:
        if eviction.is_evicted:
            self._on_evicted(eviction)
            return
        if eviction.state is State.WAITING or eviction.start_time is None:
            return
        job = self._jobs.get(eviction.uid)
        if job is None:
            job = self._jobs[eviction.uid] = _TurnTask(eviction.pod)
            # A recent end may have happened while the responder was restarting.
            is_old = eviction.end is not None and self._evictions.now() - eviction.end >= SILENCE
            job.is_final = (eviction.is_withdrawn or eviction.has_missed_deadline) and is_old
            if eviction.state is State.ACTIVE:
                self._undo_missed_deadline(eviction.pod)
                self._start_task(job, eviction, partial(self._run_handler, job))
        if job.is_final:
            return
        job.is_completed = eviction.is_completed
        job.is_final = eviction.is_withdrawn or eviction.end is not None
        if eviction.state is not State.ACTIVE:
            job.cancel(eviction.end_cause)
        self._undoable.pop(eviction.pod, None)
        if may_undo and (hook := self._undo_hook(eviction)):
            if eviction.is_withdrawn:
                self._start_undo(eviction, hook)
            else:  # also after other failures: a drain may still evict the pod
                self._undoable[eviction.pod] = eviction, hook
                self._schedule_undo(eviction)

    def _schedule_undo(self, eviction: Summary) -> None:
        """After a missed deadline, undo the turn once a drain has had time to evict the pod."""
        if eviction.has_missed_deadline and eviction.end:
            elapsed = max((self._evictions.now() - eviction.end).total_seconds(), 0)
            asyncio.get_running_loop().call_later(
                _LATE_EVICTION_SECONDS - elapsed, self._undo_latest, eviction.pod, eviction.uid
            )

    def _undo_missed_deadline(self, pod: Pod) -> None:
        """Start a scheduled hook early, so that it precedes the pod's next turn."""
        latest = self._undoable.get(pod)
        if latest and latest[0].has_missed_deadline:
            self._undo_latest(pod, latest[0].uid)

    def _undo_latest(self, pod: Pod, uid: str) -> None:
        """Start the hook of this Eviction, unless it has started or has been superseded."""
        latest = self._undoable.get(pod)
        if latest and latest[0].uid == uid:
            self._start_undo(*self._undoable.pop(pod))

    def _on_evicted(self, eviction: Summary) -> None:
        """Forget an Eviction whose pod is gone: nothing is left to run or to undo."""
        self._undoable.pop(eviction.pod, None)
        if job := self._jobs.pop(eviction.uid, None):
            job.is_completed = eviction.is_completed
            job.cancel(eviction.end_cause)

    def _on_deleted(self, uid: str, cause: str = DELETED) -> None:
        self._unreadable.discard(uid)
        if job := self._jobs.pop(uid, None):
            job.cancel(cause)
            self._undo_latest(job.pod, uid)

    def _undo_hook(self, eviction: Summary) -> Work | None:
        """Return the hook to run if the pod stays. None if a later responder has taken over."""
        if self._responder.undo_completed and eviction.is_completed:
            return self._responder.undo_completed
        if eviction.has_missed_deadline and not eviction.is_completed:
            return self._responder.undo
        return None if eviction.state is State.OVER else self._responder.undo

    def _start_undo(self, eviction: Summary, hook: Work) -> None:
        """Run ``hook`` as a separate job, which outlives the deletion of the Eviction."""
        run = partial(_run_undo_hook, hook=hook, is_withdrawn=eviction.is_withdrawn)
        self._start_task(_TurnTask(eviction.pod), eviction, run)

    def _start_task(
        self, job: _TurnTask, eviction: Summary, run: Callable[[Turn], Awaitable[None]]
    ) -> None:
        """Start a task that first waits for all earlier tasks of the same pod."""
        name = self._responder.name
        turn = Turn(self._evictions, name, eviction.as_document(name))
        running = self._running.setdefault(job.pod, _PodTasks())

        async def run_after_earlier_tasks() -> None:
            async with running.lock:
                await run(turn)

        def remove_task(task: asyncio.Task[None]) -> None:
            job.turn = job.task = None
            del running.jobs[task]
            if not running.jobs:
                del self._running[job.pod]
            if not task.cancelled() and (error := task.exception()):
                _log.error("%s: cannot finish the turn", turn, exc_info=error)

        job.turn, job.task = turn, asyncio.create_task(run_after_earlier_tasks())
        running.jobs[job.task] = job
        job.task.add_done_callback(remove_task)

    async def _run_handler(self, job: _TurnTask, turn: Turn) -> None:
        name = self._responder.name
        turn.on_over = lambda: self._on_missed_end(job)
        _log.info("%s: turn started", turn)
        outcome = "ended early"
        with ACTIVE.labels(name).track_inprogress():
            try:
                outcome = await turn.run(self._responder.work, _HANDLER_ATTEMPTS)
                if outcome != "failed":
                    job.is_over = True
            finally:
                # The watch can deliver our completion, and cancel us, before the write returns.
                if turn.outcome and (job.is_completed or turn.outcome == "failed"):
                    outcome = turn.outcome
                TURNS.labels(name, outcome).inc()
                is_cut_short = job.end_cause and outcome in ("ended early", "failed")
                _log.info("%s: %s%s", turn, outcome, f" ({job.end_cause})" if is_cut_short else "")


async def _run_undo_hook(turn: Turn, hook: Work, *, is_withdrawn: bool) -> None:
    """Run an undo hook with retries, unless the pod is gone."""
    for delay in islice(backoff_delays(), _UNDO_ATTEMPTS):
        try:
            if await _pod_still_exists(turn, is_withdrawn=is_withdrawn):
                await turn.call(hook)
                _log.info("%s: the pod stays; undo hook finished", turn)
        except GiveUp:
            break
        except UndecidedForbiddenError as error:
            _log.warning("%s: cannot read the pod, retrying the undo hook: %s", turn, error)
            await asyncio.sleep(delay)
        except Exception:  # noqa: BLE001 - user code can raise anything
            _log.exception("%s: undo hook failed", turn)
            await asyncio.sleep(delay)
        else:
            return
    _log.error("%s: giving up on the undo hook", turn)


async def _pod_still_exists(turn: Turn, *, is_withdrawn: bool) -> bool:
    try:
        return not (await turn.get_pod()).is_terminating
    except MissingError:
        return False
    except (ForbiddenError, NotImplementedError) as error:
        if is_withdrawn:  # only a withdrawal says that the pod stays
            return True
        if isinstance(error, UndecidedForbiddenError):
            raise
        _log.warning("%s: skipping the undo hook, cannot read the pod: %s", turn, error)
        return False
