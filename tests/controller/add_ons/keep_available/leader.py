"""The ``keepAvailable`` add-on on caches that a test fills, one pass at a time."""

from datetime import timedelta
from unittest.mock import AsyncMock, Mock

from msgspec.structs import replace

from cluster.caches.store import Change, build_cache_entry
from cluster.resources import PODS
from controller.add_ons.keep_available import add_on, neighbors, owner_sizes
from controller.eviction.caches import read_pod
from controller.eviction.routing import WorkItem
from controller.holds.replacements import Replacements
from controller.prompts.prompter import Prompts
from controller.workloads import index
from controller.workloads.causes import ReplacementCauses
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from rules.model.decode import decode_model
from rules.model.hold_record import Phase, WorkloadStatus
from rules.rule_parts.mutation import ApiMode
from tests.builders.availability_holds import called, serving
from tests.builders.holds import at
from tests.fakes.lists import FakeLists, Listed
from tests.wait.parts import WEB, Clock, Objects, pod_document, record


def entry(document):
    return build_cache_entry(document, read_pod(document))


class PodCache(dict):
    def __iter__(self):
        return iter(list(self.values()))

    def find(self, _index, identity):
        return [pod for pod in self if (pod.key.namespace, pod.uid) == tuple(identity)]


class Records:
    """The cache of EvictionHolds. Each write takes ``write_seconds``."""

    def __init__(self, clock):
        self.stored, self.listeners, self.written = {}, [], []
        self.informer, self.refresh_all = AsyncMock(), AsyncMock()
        self.write_seconds, self.has_conflicts, self._clock = 0, False, clock

    def __iter__(self):
        return iter(list(self.stored.values()))

    def get(self, _namespace, uid):
        return self.stored.get(uid)

    def keys_on_node(self, node):
        return [Key("shop", uid) for uid, hold in self.stored.items() if hold.spec.node == node]

    def put(self, hold):
        self.stored[hold.metadata.name] = hold
        for listener in self.listeners:
            listener(Key("shop", hold.metadata.name))

    async def update(self, hold, change):
        self._clock.seconds += self.write_seconds
        if self.has_conflicts:
            hold = replace(hold)
        if (new := change(hold)) is not hold:
            self.written.append(hold.metadata.name)
            self.put(new)
        return hold, new


class Leader(Objects, FakeLists):
    """Each letter is a ready pod. ``pods`` and ``pdbs`` are what the API server has."""

    def __init__(self, monkeypatch, uids, workload=WEB, *, has_surge=True):
        super().__init__(pods={})
        self.clock = Clock(monkeypatch, add_on, neighbors, owner_sizes, index)
        self.time = Mock(now=lambda: at(0) + timedelta(seconds=self.clock.seconds))
        self.workload, self.pods, self.inputs = workload, self.objects["pods"], {}
        self.pdbs, self.cached_pdbs, self.list_failure = [], [], None
        self.holds = Records(self.clock)
        self.core = self._create_core()
        monkeypatch.setattr(add_on, "pdbs_in_namespace", lambda *_: self.cached_pdbs)
        monkeypatch.setattr(add_on, "read_pdbs", AsyncMock(side_effect=lambda *_: self.pdbs))
        self.prompts = Mock(Prompts)
        self.add_on = add_on.AvailabilityAddOn(self.core, self.prompts, has_surge=has_surge)
        for uid in uids:
            self.put_pod(uid)
        self.owner_wants(len(uids))

    def _create_core(self):
        core = Mock(cluster=self, mode=ApiMode.AUTO)
        core.is_standing_down.return_value = False
        core.view.pods = PodCache()
        waits = core.wait_checker
        waits.holds, waits.sizes_without_surge = self.holds, {}
        waits.replacements = Replacements()
        waits.causes = Mock(ReplacementCauses)
        waits.causes.of_surge.return_value = waits.causes.of_missing_pod.return_value = ""
        waits.causes.of_unready_pod.return_value = ""
        waits.causes.is_overdue.return_value = waits.has_disruption_started.return_value = False
        waits.unfinished_eviction.return_value = None
        waits.pods.get = AsyncMock(side_effect=lambda _, uid: uid)
        waits.inputs = AsyncMock(side_effect=lambda _, uid: self.inputs.get(uid, serving()))
        waits.newly_ready.find_doubtful = AsyncMock(return_value=frozenset())
        return core

    async def answer_list(self, query):
        self.reads.append(query.resource.name)
        if self.list_failure:
            raise self.list_failure
        assert query.resource is PODS
        return Listed(self.pods.values())

    def owner_wants(self, replicas, existing=None):
        scale = {"spec": {"replicas": replicas}, "status": {"replicas": existing or replicas}}
        owners = {self.workload.name.partition("/")[2]: scale}
        self.objects |= {"deployments": owners, "statefulsets": owners}

    def put_pod(
        self,
        uid,
        workload=None,
        *,
        is_seen=True,
        is_tied=False,
        labels=(),
        annotations=(),
        **options,
    ):
        document = self.pods[f"pod-{uid}"] = pod_document(uid, workload or self.workload, **options)
        document["metadata"]["labels"] |= dict(labels)
        document["metadata"]["annotations"] = dict(annotations)
        if is_tied:
            document["spec"]["nodeSelector"] = {"kubernetes.io/hostname": "node-1"}
        if is_seen:
            self._show(uid)

    def remove_pod(self, uid):
        del self.pods[f"pod-{uid}"]
        self._show(uid)
        if hold := self.holds.stored.get(uid):
            self.holds.put(hold.with_status(phase=Phase.GONE))

    def _show(self, uid):
        """Bring one pod's change to the cache."""
        cache, key = self.core.view.pods, Key("shop", f"pod-{uid}")
        old, document = cache.get(key), self.pods.get(key.name)
        new = entry(document) if document else None
        cache.pop(key, None)
        if new:
            cache[key] = new
        self.add_on.pod_changed(Change(old, new))

    def add_pdb(self, expected_pods, **spec):
        document = {
            "metadata": {"name": "pdb", "namespace": "shop"},
            "spec": {"selector": {}} | spec,
            "status": {"expectedPods": expected_pods},
        }
        self.pdbs = self.cached_pdbs = [decode_model(Pdb, document)]

    def call(self, uids):
        """Store the records of first eviction calls, as the gate does."""
        for uid in uids:
            hold = record(uid, Phase.NONE).with_status(workload=WorkloadStatus())
            self.holds.put(called(self.inputs.get(uid, serving()), hold, self.clock.seconds / 60))

    async def plan(self, seconds=None, workload=None):
        """Run one pass, and return in how many seconds it asks for the next."""
        if seconds is not None:
            self.clock.seconds = seconds
        (handler,) = self.add_on.handlers.values()
        delay = await handler(WorkItem("availability", workload or self.workload, ""))
        return None if delay is None else delay.total_seconds()

    async def start(self, uids):
        """Become the leader of a drain that has called for these pods, and answer them."""
        self.call(uids)
        await self.add_on.run()
        return await self.plan()

    def answer(self, uid):
        return self.holds.stored[uid].status.workload

    @property
    def turns(self):
        """The pods that exist, and may be evicted now."""
        uids = (uid for uid in sorted(self.holds.stored) if f"pod-{uid}" in self.pods)
        return "".join(uid for uid in uids if self.answer(uid).has_turn(self.time.now()))
