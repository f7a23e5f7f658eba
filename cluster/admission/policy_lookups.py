"""Answers the lookups that give a pod its responders: policies, namespace labels and the API mode.

A pod's responders are set once, so a failed lookup would cost it them for life. These lookups
therefore fail only while the process has never read the answer.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from math import inf
from time import monotonic
from typing import Final, NamedTuple

import structlog
from cachetools import TTLCache
from prometheus_client import Counter

from cluster.admission.lookups import LookupClient
from cluster.caches.policy_cache import PolicyCache, Reading
from cluster.process.grace import GracePeriod
from rules.model.facts import LookupResult, NamespaceLabels, NativeApiLookup, PoliciesLookup
from rules.model.policies import ClusterResponderPolicy, ResponderPolicy
from rules.policy.reading import read_policies

type PolicyLookup = PoliciesLookup | NamespaceLabels | NativeApiLookup

_WAIT_SECONDS: Final = 0.4
"""How long to wait for a read if there is an earlier result. The shortest deadline is 0.5 s."""
_RETRY_SECONDS: Final = 1.0
"""A read that has failed, or has not answered, is repeated at most this often."""
_MAX_FAILURES: Final = 1024
_SLOW_READ_SECONDS: Final = 60.0
"""Two slow reads that are further apart are no lasting fault."""

_log = structlog.get_logger()


class _Read(NamedTuple):
    task: asyncio.Task[LookupResult]
    began: float


class PolicyLookups:
    def __init__(self, client: LookupClient, count_read: Callable[..., None]) -> None:
        """``count_read`` is called after each read, with the keyword argument ``failed``."""
        self._client = client
        self._count_read = count_read
        self.cache: PolicyCache | None = None
        """Without it, every lookup of policies or labels is a read."""
        self.is_needed = asyncio.Event()
        """Set once a decision has depended on these lookups."""
        self._mode: Reading[bool] | None = None
        self._reads: dict[PolicyLookup, _Read] = {}
        self._failures: TTLCache[PolicyLookup, None] = TTLCache(
            _MAX_FAILURES, _RETRY_SECONDS, monotonic
        )
        self._slow_reads: TTLCache[PolicyLookup, GracePeriod] = TTLCache(
            _MAX_FAILURES, _SLOW_READ_SECONDS, monotonic
        )

    async def watch(self) -> None:
        """Run a cache until cancelled, unless the gate shares its own.

        The watches wait for the first pod, because only a webhook that is registered for pods has
        the permissions for them.
        """
        if self.cache is None:
            failures = Counter("unexported", "", ("resource", "kind"), registry=None)
            self.cache = cache = PolicyCache(self._client.cluster, failures)
            await self.is_needed.wait()
            await cache.run()

    def recall(self, lookup: PolicyLookup, max_age: float) -> LookupResult:
        """Return the result that was current within ``max_age`` seconds, or None."""
        if self._failures and lookup in self._failures:
            max_age = inf
        if isinstance(lookup, NativeApiLookup):
            return self._mode.unless_older(max_age) if self._mode else None
        if self.cache is None:
            return None
        if isinstance(lookup, NamespaceLabels):
            return self.cache.known_labels(lookup.namespace, max_age)
        policies = self.cache.known_policies(lookup.namespace, max_age)
        return None if policies is None else policies.valid

    async def read(self, lookup: PolicyLookup) -> LookupResult:
        """Read the result, or return the last one if that fails or is slow.

        Without a last result, a read that hangs is repeated, and the first answer counts. Raises
        ClusterFailure or DecodeError.
        """
        tasks = set()
        while True:
            tasks.add(self._shared_read(lookup))
            done, _ = await asyncio.wait(
                tasks, timeout=_WAIT_SECONDS, return_when=asyncio.FIRST_COMPLETED
            )
            for task in done:
                if task.exception() is None:
                    self._slow_reads.pop(lookup, None)
                    return task.result()
            error = done.pop().exception() if done else None
            if (last := self.recall(lookup, inf)) is not None:
                self._note_failure(lookup, error)
                return last
            if error is not None:
                raise error

    def _shared_read(self, lookup: PolicyLookup) -> asyncio.Task[LookupResult]:
        read = self._reads.get(lookup)
        is_late = read is not None and monotonic() - read.began >= _RETRY_SECONDS
        if read is None or (is_late and self.recall(lookup, inf) is None):
            read = self._reads[lookup] = _Read(asyncio.create_task(self._ask(lookup)), monotonic())
            read.task.add_done_callback(partial(self._end_read, lookup))
        return read.task

    def _end_read(self, lookup: PolicyLookup, task: asyncio.Task[LookupResult]) -> None:
        if (latest := self._reads.get(lookup)) is not None and latest.task is task:
            del self._reads[lookup]
        self._count_read(failed=task.cancelled() or task.exception() is not None)

    async def _ask(self, lookup: PolicyLookup) -> LookupResult:
        if isinstance(lookup, NativeApiLookup):
            is_native = await self._client.has_native_responders()
            self._mode = Reading(monotonic(), is_native)
            return is_native
        namespace = lookup.namespace
        if isinstance(lookup, NamespaceLabels):
            return await (self.cache or self._client).find_labels(namespace)
        if self.cache is not None:
            return (await self.cache.list_policies(namespace)).valid
        model = ResponderPolicy if namespace else ClusterResponderPolicy
        return read_policies(model, await self._client.list_policies(namespace))

    def _note_failure(self, lookup: PolicyLookup, error: BaseException | None) -> None:
        if lookup not in self._failures:
            self._failures[lookup] = None
            grace = self._slow_reads[lookup] = self._slow_reads.get(lookup) or GracePeriod()
            is_fault = error is not None or grace.start_and_check()
            (_log.warning if is_fault else _log.info)(
                "lookup failed; using its last result",
                question=repr(lookup),
                error=str(error or "no answer in time"),
            )
