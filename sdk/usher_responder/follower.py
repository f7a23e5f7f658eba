"""Watches one responder's Evictions, and starts and cancels its handler and undo hooks."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from itertools import islice
from typing import Final

from usher_responder._interface import UndecidedForbiddenError
from usher_responder.evictions import ClusterError, Evictions, ForbiddenError, MissingError
from usher_responder.metrics import ACTIVE, TURNS
from usher_responder.protocol import (
    SILENCE,
    Document,
    Pod,
    State,
    creation_order,
    ended_at,
    has_condition,
    is_withdrawn,
    responder_status,
    state_of,
    superseded_uids,
)
from usher_responder.responder import Responder
from usher_responder.turn import GiveUp, Turn, Work, backoff_delays

_HANDLER_ATTEMPTS: Final = 50
"""With backoff, enough attempts to outlast the 20-minute heartbeat timeout."""
_UNDO_ATTEMPTS: Final = 10
"""About two minutes of retries. The pod's next turn waits for them."""
_WATCH_LAG_SECONDS: Final = 5.0
"""A watch is replaced if it stays silent for this long after a read has shown a change."""

_log = logging.getLogger("usher_responder")


@dataclass(slots=True)
class _TurnTask:
    """The task that runs a handler or undo hook for one Eviction, and that Eviction's progress."""

    turn: Turn
    task: asyncio.Task[None] | None = None
    is_completed: bool = False
    """Whether the Eviction shows the responder's ``completionTime``."""
    is_final: bool = False
    """Whether the Eviction has ended, so that further updates are ignored."""
    is_over: bool = False
    """Whether the API server has shown or stored the end of the turn."""

    def cancel(self) -> None:
        """Cancel the task only once: a second cancellation would interrupt its cleanup."""
        self.is_over = True
        if self.task and self.turn.stop():
            self.task.cancel()


class ResponderRunner:
    """Runs one responder: concurrently for different pods, in sequence for the same pod."""

    def __init__(self, responder: Responder, evictions: Evictions) -> None:
        self._responder = responder
        self._evictions = evictions
        self._jobs: dict[str, _TurnTask] = {}
        """By Eviction UID. Kept until the Eviction is deleted, so that nothing runs twice."""
        self._running: dict[Pod, dict[asyncio.Task[None], _TurnTask]] = {}
        self._undoable: dict[Pod, tuple[Document, Work]] = {}
        """Each pod's latest Eviction, and the hook to run if that Eviction is deleted."""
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
            running = {task: job for jobs in self._running.values() for task, job in jobs.items()}
            for job in running.values():
                job.cancel()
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
        job.cancel()
        if self._watch_limit and self._watch_limit.when() is None:
            self._watch_limit.reschedule(asyncio.get_running_loop().time() + _WATCH_LAG_SECONDS)

    def _trust_watch(self) -> None:
        if self._watch_limit and not self._watch_limit.expired():
            self._watch_limit.reschedule(None)

    async def _list_and_watch(self) -> None:
        # A turn that ends while the list is under way may rightly be listed as active.
        over = {uid for uid, job in self._jobs.items() if job.is_over}
        async with self._evictions.follow(self._responder.name) as (listed, events):
            self.trouble = None
            for uid in self._jobs.keys() - {each["metadata"]["uid"] for each in listed}:
                self._on_deleted(uid)
            for eviction in listed:
                self._forget_restored_turn(eviction, over)
            superseded = superseded_uids(listed, self._responder.name)
            # Oldest first: a pod's earlier turn is undone before its next turn starts.
            for eviction in sorted(listed, key=creation_order):
                self._on_changed(eviction, may_undo=eviction["metadata"]["uid"] not in superseded)
            async for eviction, is_deleted in events:
                self._trust_watch()
                if is_deleted:
                    self._on_deleted(eviction["metadata"]["uid"])
                else:
                    self._on_changed(eviction)

    def _forget_restored_turn(self, eviction: Document, over: set[str]) -> None:
        """Let a turn run again if an etcd restore has taken back its start or its end."""
        uid, state = eviction["metadata"]["uid"], state_of(eviction, self._responder.name)
        if state is State.WAITING:
            self._on_deleted(uid)
        elif state is State.ACTIVE and uid in over:
            del self._jobs[uid]

    def _on_changed(self, eviction: Document, *, may_undo: bool = True) -> None:
        name, uid = self._responder.name, eviction["metadata"]["uid"]
        state, entry = state_of(eviction, name), responder_status(eviction, name)
        if state is State.WAITING or "startTime" not in entry:
            return
        end, withdrawn = ended_at(eviction), state is State.CANCELED or is_withdrawn(eviction)
        job = self._jobs.get(uid)
        if job is None:
            job = self._jobs[uid] = _TurnTask(Turn(self._evictions, name, eviction))
            # A recent withdrawal may have happened while the responder was restarting.
            job.is_final = bool(withdrawn and end and self._evictions.now() - end >= SILENCE)
            if state is State.ACTIVE:
                self._start_task(job, self._run_handler)
        if job.is_final:
            return
        job.is_completed = "completionTime" in entry
        job.is_final = withdrawn or end is not None
        if state is not State.ACTIVE:
            job.cancel()
        self._undoable.pop(job.turn.pod, None)
        if may_undo and (hook := self._undo_hook(eviction)):
            if withdrawn:
                self._start_undo(eviction, hook, is_deleted=False)
            else:  # also after other failures: a drain may still evict the pod
                self._undoable[job.turn.pod] = eviction, hook

    def _on_deleted(self, uid: str) -> None:
        if job := self._jobs.pop(uid, None):
            job.cancel()
            latest = self._undoable.get(job.turn.pod)
            if latest and latest[0]["metadata"]["uid"] == uid:
                self._start_undo(*self._undoable.pop(job.turn.pod), is_deleted=True)

    def _undo_hook(self, eviction: Document) -> Work | None:
        """Return the hook to run if ``eviction`` is withdrawn or deleted. None if interrupted."""
        responder = self._responder
        if has_condition(eviction, "TargetEvicted"):
            return None
        status = responder_status(eviction, responder.name)
        if responder.undo_completed and "completionTime" in status:
            return responder.undo_completed
        return None if state_of(eviction, responder.name) is State.OVER else responder.undo

    def _start_undo(self, eviction: Document, hook: Work, *, is_deleted: bool) -> None:
        """Run ``hook`` as a separate job, which outlives the deletion of the Eviction."""
        turn = Turn(self._evictions, self._responder.name, eviction)
        self._start_task(
            _TurnTask(turn), lambda _: _run_undo_hook(turn, hook, is_deleted=is_deleted)
        )

    def _start_task(self, job: _TurnTask, run: Callable[[_TurnTask], Awaitable[None]]) -> None:
        """Start a task that first waits for all earlier tasks of the same pod."""
        running = self._running.setdefault(job.turn.pod, {})
        earlier = list(running)

        async def run_after_earlier_tasks() -> None:
            if earlier:
                await asyncio.wait(earlier)
            await run(job)

        def remove_task(task: asyncio.Task[None]) -> None:
            del running[task]
            if not running:
                del self._running[job.turn.pod]

        job.task = asyncio.create_task(run_after_earlier_tasks())
        running[job.task] = job
        job.task.add_done_callback(remove_task)

    async def _run_handler(self, job: _TurnTask) -> None:
        name, turn = self._responder.name, job.turn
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
                _log.info("%s: %s", turn, outcome)


async def _run_undo_hook(turn: Turn, hook: Work, *, is_deleted: bool) -> None:
    """Run an undo hook with retries, unless the pod is gone."""
    for delay in islice(backoff_delays(), _UNDO_ATTEMPTS):
        try:
            if await _pod_still_exists(turn, is_deleted=is_deleted):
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


async def _pod_still_exists(turn: Turn, *, is_deleted: bool) -> bool:
    try:
        return not (await turn.get_pod()).is_terminating
    except MissingError:
        return False
    except (ForbiddenError, NotImplementedError) as error:
        # A withdrawn Eviction says that the pod stays. A deleted one may have gone with its pod.
        if is_deleted and isinstance(error, UndecidedForbiddenError):
            raise
        if is_deleted:
            _log.warning("%s: skipping the undo hook, cannot read the pod: %s", turn, error)
        return not is_deleted


Follower = ResponderRunner  # the released name
