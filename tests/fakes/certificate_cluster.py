"""An in-memory cluster in which certificate agents run one await at a time, in any order."""

import base64
import itertools
from collections.abc import Coroutine, Generator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from cryptography import x509

from certs.agent import Agent, AgentSettings
from certs.contents import CERTIFICATE, Files, decode, encode_bundle, is_issuer_of, is_valid
from certs.injection import ConfigurationRef, WebhookConfiguration
from certs.renewal import RenewalDecision, RenewalStep
from certs.store import VersionedFiles
from cluster.failures import ClusterFailure, Conflict, Rejected, ServerFailure
from cluster.resources import MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS

START: Final = datetime(2026, 7, 1, 12, tzinfo=UTC)
NAMES: Final = ("usher.usher-system.svc", "localhost")
TARGETS: Final = (
    ConfigurationRef(VALIDATING_CONFIGURATIONS, "usher"),
    ConfigurationRef(MUTATING_CONFIGURATIONS, "usher"),
)
_NEARLY_OVER: Final = timedelta(hours=5)
"""With a clock that is two hours off, a certificate this close to expiry may be renewed late."""


class _Pause:
    def __await__(self) -> Generator[None]:
        yield


class World:
    """The cluster's state: the Secret, the CA bundles, the served certificates and the time."""

    newest: World | None = None
    """tests/certs/conftest.py makes its time the agents' monotonic clock."""

    def __init__(self) -> None:
        World.newest = self
        self.now = START
        self.steady = 0.0
        self._versions = itertools.count(1)
        self.files: Files = {}
        self.version = 0
        """0: there is no Secret."""
        self.bundles: list[tuple[x509.Certificate, ...] | None] = [(), ()]
        """None: somebody has emptied it."""
        self.bundle_versions = [next(self._versions) for _ in TARGETS]
        self.served: dict[int, Files] = {}
        """Replica → its pair."""
        self.authorities_created = 0
        self.rejecting: set[int] = set()
        """The bundles whose writes fail."""
        self.ignoring: set[int] = set()
        """The bundles whose writes succeed, but have no effect."""
        self.unreadable: set[int] = set()
        """The bundles whose reads fail."""
        self.unchecked: set[int] = set()
        """The bundles that a test allows to lose trust."""

    @property
    def _checked_bundles(self) -> list[tuple[x509.Certificate, ...] | None]:
        return [each for index, each in enumerate(self.bundles) if index not in self.unchecked]

    def advance(self, span: timedelta) -> None:
        self.now += span
        self.steady += span.total_seconds()

    def check(self) -> None:
        """Assert that a client which trusts any one of the bundles accepts every server."""
        for files in self.served.values():
            leaf = x509.load_pem_x509_certificate(files[CERTIFICATE])
            if leaf.not_valid_after_utc - self.now < _NEARLY_OVER:
                continue
            for trusted in self._checked_bundles:
                assert trusted is None or any(is_issuer_of(ca, leaf) for ca in trusted)

    def check_times(self) -> None:
        """No client finds anything expired, or not valid yet."""
        for files in self.served.values():
            leaf = x509.load_pem_x509_certificate(files[CERTIFICATE])
            assert is_valid(leaf, self.now)
            for trusted in self._checked_bundles:
                signers = [ca for ca in trusted or () if is_issuer_of(ca, leaf)]
                assert any(is_valid(ca, self.now) for ca in signers)

    # --- what others do -------------------------------------------------------------------------

    def overwrite(self, files: Files) -> None:
        self.files, self.version = files, next(self._versions)

    def delete(self) -> None:
        self.files, self.version = {}, 0

    def empty(self, index: int) -> None:
        self.set_bundle(index, None)

    def set_bundle(self, index: int, authorities: tuple[x509.Certificate, ...] | None) -> None:
        self.bundles[index] = authorities
        self.bundle_versions[index] = next(self._versions)

    # --- as a store -----------------------------------------------------------------------------

    async def read(self) -> VersionedFiles:
        await _Pause()
        return VersionedFiles(self.files, self.version)

    async def write(self, read: VersionedFiles, files: Files) -> None:
        await _Pause()
        if read.version != self.version:
            raise Conflict("stale")
        before, after = decode(self.files).authorities, decode(files).authorities
        self.authorities_created += len(set(after[:1]) - set(before))
        self.overwrite(files)
        self.check()
        await _Pause()  # an agent that crashes here does not know of its write


class Bundles:
    """As :class:`certs.injection.CaBundleClient`."""

    def __init__(self, world: World) -> None:
        self._world = world

    async def read(self) -> list[WebhookConfiguration]:
        found = []
        for index, target in enumerate(TARGETS):
            await _Pause()
            if index in self._world.unreadable:
                raise ServerFailure("cannot be read")
            content = base64.b64encode(encode_bundle(self._world.bundles[index] or ())).decode()
            document = {
                "metadata": {"resourceVersion": self._world.bundle_versions[index]},
                "webhooks": [{"name": "a", "clientConfig": {"caBundle": content}}],
            }
            found.append(WebhookConfiguration(target, document))
        return found

    async def may_be_served(self, _configurations: list[WebhookConfiguration]) -> bool:
        await _Pause()
        return bool(self._world.served)

    async def write(
        self,
        read: WebhookConfiguration,
        authorities: tuple[x509.Certificate, ...],
        _gate_secret: str = "",
    ) -> None:
        await _Pause()
        index = TARGETS.index(read.target)
        if read.document["metadata"]["resourceVersion"] != self._world.bundle_versions[index]:
            raise Conflict("stale")
        if index in self._world.rejecting:
            raise Rejected("denied by a policy")
        if index not in self._world.ignoring:
            self._world.set_bundle(index, authorities)
        self._world.check()
        await _Pause()


class _Output:
    """As :class:`certs.store.DirectoryStore`, for one replica."""

    def __init__(self, world: World, index: int) -> None:
        self._world = world
        self._index = index

    def holds(self, files: Files) -> bool:
        return self._world.served.get(self._index) == files

    def put(self, files: Files) -> None:
        self._world.served[self._index] = files
        self._world.check()


class Replica:
    """An agent and its clock. It may stop at every await, or die there."""

    def __init__(self, world: World, index: int, settings: AgentSettings | None = None) -> None:
        self._world = world
        self._index = index
        self._settings = settings or AgentSettings(NAMES)
        self.offset = timedelta()
        """How far its clock is ahead."""
        self._running: Coroutine[Any, Any, RenewalDecision] | None = None
        self.crash()

    def crash(self) -> None:
        """Crash and restart the agent. The served certificate stays."""
        if self._running is not None:
            self._running.close()
        self._running = None
        stand_ins: tuple[Any, ...] = (self._world, Bundles(self._world))
        output: Any = _Output(self._world, self._index)
        self.agent = Agent(
            *stand_ins,
            self._settings,
            lambda: self._world.now + self.offset,
            output=output,
        )

    def step(self) -> RenewalDecision | None:
        """Run to the next await. Return the tick's decision if the tick has ended."""
        if self._running is None:
            self._running = self.agent.reconcile()
        try:
            self._running.send(None)
        except StopIteration as end:
            self._running = None
            decision: RenewalDecision = end.value
            return decision
        except Conflict:
            self._running = None
        except ClusterFailure:
            self._running = None
            raise
        return None

    def force(self, step: RenewalStep) -> None:
        """Take ``step``, as ``usher certs rotate`` does."""
        forcing = self.agent.force_renewal_step(step)
        with suppress(StopIteration):
            while True:
                forcing.send(None)

    def finish(self) -> RenewalDecision | None:
        """Go on to the end of the tick."""
        while True:
            decision = self.step()
            if self._running is None:
                return decision


def settle(world: World, *replicas: Replica) -> None:
    """Let the replicas work, in turn, until none has anything to do."""
    for _ in range(200):
        done = [replica.finish() for replica in replicas]
        if all(decision is not None and decision.is_up_to_date for decision in done):
            return
        world.advance(timedelta(seconds=5))
    raise AssertionError("the agents do not come to rest")
