"""Kubernetes' Deployment controller for rolling updates. It uses none of Usher's code.

Source: sync.go, rolling.go and util/deployment_util.go in pkg/controller/deployment of
Kubernetes 1.37.2.
"""

import math
from collections import Counter
from dataclasses import dataclass, field, replace
from typing import NamedTuple


class Strategy(NamedTuple):
    max_surge: int | str = "25%"
    max_unavailable: int | str = "25%"

    def most_pods(self, replicas):
        return replicas + _resolve(self.max_surge, replicas, math.ceil)

    def fewest_pods(self, replicas):
        unavailable = _resolve(self.max_unavailable, replicas, math.floor)
        if not unavailable and self.most_pods(replicas) == replicas:
            unavailable = 1
        return max(replicas - unavailable, 0)


def _resolve(value, replicas, rounded):
    return value if isinstance(value, int) else rounded(int(value[:-1]) * replicas / 100)


@dataclass
class ReplicaSets:
    """A Deployment's ReplicaSets, by revision."""

    strategy: Strategy
    replicas: int
    """Those of the Deployment, when its controller last looked."""
    sizes: Counter = field(default_factory=Counter)
    scaled_for: dict[int, int] = field(default_factory=dict)
    """The Deployment's replicas when each was last scaled. Two annotations record that."""

    def copy(self):
        return replace(self, sizes=self.sizes.copy(), scaled_for=self.scaled_for.copy())

    def sync(self, replicas, newest, available, *, is_paused=False):
        """Do all that the controller does before a ReplicaSet reports other ``available`` pods."""
        self.replicas, before = replicas, None
        while self != before:
            before = self.copy()
            if is_paused or any(self.scaled_for[each] != replicas for each in self.active):
                self.scale(replicas, newest, available)
            else:
                self._roll(newest, available)

    @property
    def active(self):
        """The oldest first."""
        return sorted(revision for revision, size in self.sizes.items() if size)

    def resize(self, revision, size):
        self.sizes[revision], self.scaled_for[revision] = size, self.replicas

    def scale(self, replicas, newest, available):
        """Apply a change of ``replicas``, without a step of the rollout."""
        self.replicas = replicas
        if len(self.active) <= 1:
            self.resize(max(self.active, default=max(self.sizes)), replicas)
        elif self.sizes[newest] == self.scaled_for.get(newest) == available[newest] == replicas:
            for revision in set(self.active) - {newest}:
                self.resize(revision, 0)
        else:
            self._split()

    def _split(self):
        """Scale each in proportion to its size, and give the rest to the largest."""
        most = self.strategy.most_pods(self.replicas) if self.replicas else 0
        rest = most - self.sizes.total()
        is_growing = rest > 0
        by_age = self.active[::-1] if is_growing else self.active
        order = sorted(by_age, key=lambda revision: -self.sizes[revision])
        sizes = {}
        for revision in order:
            size, before = self.sizes[revision], self.strategy.most_pods(self.scaled_for[revision])
            share = math.floor(size * most / before + 0.5) - size if rest else 0
            share = min(share, rest) if is_growing else max(share, rest)
            sizes[revision] = size + share
            rest -= share
        sizes[order[0]] = max(sizes[order[0]] + rest, 0)
        for revision, size in sizes.items():
            self.resize(revision, size)

    def _roll(self, newest, available):
        room = max(self.strategy.most_pods(self.replicas) - self.sizes.total(), 0)
        size = min(self.sizes[newest] + room, self.replicas)
        if newest not in self.sizes or size != self.sizes[newest]:
            self.resize(newest, size)
        else:
            self._shrink_old(newest, available)

    def _shrink_old(self, newest, available):
        """Only for the newest does the controller trust a count that exceeds the size."""
        old = [revision for revision in self.active if revision != newest]
        fewest = self.strategy.fewest_pods(self.replicas)
        spare = sum(self.sizes[each] for each in old) + available[newest] - fewest
        if spare <= 0:
            return
        for revision in old:
            spare -= self._shrink(revision, min(self.sizes[revision] - available[revision], spare))
        ready = sum(min(available[each], self.sizes[each]) for each in old) + available[newest]
        spare = ready - fewest
        for revision in old:
            spare -= self._shrink(revision, min(self.sizes[revision], spare))

    def _shrink(self, revision, count):
        if count > 0:
            self.resize(revision, self.sizes[revision] - count)
        return max(count, 0)
