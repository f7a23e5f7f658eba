"""Shows the availability model's cluster to Usher as API objects, and applies surge's writes."""

import asyncio
from datetime import timedelta
from functools import partial
from typing import NamedTuple

from cluster.failures import Conflict, Forbidden, NotFound, Rejected
from cluster.resources import CONFIG_MAPS, DEPLOYMENTS, PODS, REPLICA_SETS
from rules.model.policies import SURGE_RESPONDER
from rules.text.times import format_time
from tests.builders import served_objects
from tests.controller.program import reasons, states
from tests.fakes.gate_cluster import FAILOVER
from tests.fakes.hold_cluster import BEGIN, HoldWorld, NodeLink, instant
from tests.fakes.stateful_set_cluster import BUDGETS, HOLDS
from tests.gate.model.availability_history import LONG_AGO, ScaleDown, template_hash
from tests.gate.model.availability_schedules import NEVER, Ban, Moment

RESPONDER_SECONDS = 20
_CLAIMS, _VOLUMES = "persistentvolumeclaims", "persistentvolumes"
_DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
_DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"
_PROMPT = "usher.dev/retry"
_REVISION = "deployment.kubernetes.io/revision"
_MAINTENANCE = {"key": "example.com/maintenance", "effect": "NoSchedule"}
_SHARED = {"release": "shop"}
_NEW = "new"
"""The hash of a stuck rollout's pod template."""
_HASH_LABELS = {"Deployment": "pod-template-hash", "Rollout": "rollouts-pod-template-hash"}
_QUOTA_ERROR = 'pods "app" is forbidden: exceeded quota: pods, requested: pods=1'


class _ReplicaSet(NamedTuple):
    template: str
    size: int
    scaled_for: int
    """The Deployment's replicas when it was last scaled."""


class ClusterApi(HoldWorld):
    def __init__(self, chance, cluster):
        super().__init__(chance)
        self.cluster, self.read_seconds = cluster, cluster.scene.read_seconds
        self.lag = cluster.scene.lag
        self._kubelets_ahead = 0
        if clocks := cluster.scene.clocks:
            self.wrong_date, self._kubelets_ahead = clocks.date, clocks.kubelets
            jump = partial(setattr, self, "jumped", timedelta(seconds=clocks.api_server))
            asyncio.get_running_loop().call_at(BEGIN - 5, jump)
        self._pods, self._annotations, self._published = {}, {}, {}
        self._generations, self._creation_times = {}, {}
        for name in (CONFIG_MAPS.name, DEPLOYMENTS.name, REPLICA_SETS.name):
            self._known[name], self._events[name], self.store.stored[name] = {}, [], {}
        for spec in cluster.scene.workloads:
            self.add_policies(spec.name, list(_waits(spec)))
        self.changed, cluster.on_change = self._run_responder, self._publish
        self._publish()

    def uid_of(self, pod):
        return served_objects.uid(1_000_000 + self.cluster.pods.index(pod))

    def find(self, resource, name):
        """A tied pod's claim and its local volume both have the name of its node."""
        if resource == _CLAIMS:
            return {"spec": {"volumeName": name, "accessModes": ["ReadWriteMany"]}}
        if resource != _VOLUMES:
            return super().find(resource, name)
        if not self.cluster.scene.may_read_volumes:
            raise Forbidden("forbidden", permission=f"get {_VOLUMES}")
        term = {
            "matchExpressions": [{"key": "example.com/node", "operator": "In", "values": [name]}]
        }
        return {"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}}

    def _publish(self):
        now = self.seconds
        for node in self.cluster.nodes.values():
            if self._has_changed(node, node.cordons.is_open, node.is_deleted, node.is_removed):
                self._publish_node(node)
        for pod in self.cluster.pods:
            phase = (pod.node, pod.started, pod.deleted, pod.ready.is_open, now < pod.busy_until)
            state = phase, _container_state(pod, now)
            if self._has_changed(pod, state if now < pod.gone else None):
                self._publish_pod(pod, self.uid_of(pod))
        for each in self.cluster.workloads.values():
            pods = each.active_pods, each.ready_pods(now)
            spec = each.exists, each.wishes, each.spec.max_unavailable(now)
            status = each.observed, each.is_denied, each.counted_replicas
            if self._has_changed(each, spec, status, pods, each.replica_sets.copy()):
                self._publish_workload(each)

    def _has_changed(self, subject, *state):
        before, self._published[subject] = self._published.get(subject), state
        return before != state

    def _publish_node(self, node):
        if not self.has_node(node.name):
            self.add_node(node.name)
            if self.cluster.scene.autoscaler:
                labels = {"karpenter.sh/nodepool": "default"}
                self.patch_node(node.name, {"metadata": {"labels": labels}})
        elif node.is_removed:
            self.remove_node(node.name)
        elif node.is_deleted:
            deletion = {"deletionTimestamp": _timestamp(self.seconds)}
            self.patch_node(node.name, {"metadata": deletion})
        elif self.cluster.scene.taints:
            self.set_taint(node.name, _MAINTENANCE, is_set=node.cordons.is_open)
        else:
            self.cordon(node.name, is_cordoned=node.cordons.is_open)

    def _publish_pod(self, pod, uid):
        self._pods[uid] = pod
        with self.change(PODS.name, pod.name) as store:
            if self.seconds >= pod.gone:
                del store.pods[pod.name]
                return
            document = store.pods[pod.name] = _pod_document(pod, self.seconds, self._kubelets_ahead)
            document["metadata"] |= {"uid": uid, "annotations": self._annotations_of(uid)}

    def _annotations_of(self, uid):
        by_manager = self._annotations.get(uid, {})
        return {name: value for each in by_manager.values() for name, value in each.items()}

    def _publish_workload(self, workload):
        name = workload.spec.name
        if workload.spec.shares_pdb:
            spec, status = self.cluster.budget(workload)
            selector = {"selector": {"matchLabels": _SHARED}}
            self.put(BUDGETS, "shop", spec=spec | selector, status=status)
        elif budget := self.cluster.budget(workload):
            spec, status = budget
            self.put(BUDGETS, name, spec=spec | _selector(name), status=status)
        else:
            with self.change(BUDGETS, name) as store:
                store.stored[BUDGETS].pop(name, None)
        if workload.spec.kind == "Deployment":
            self._publish_deployment(workload)

    def _publish_deployment(self, workload):
        name, incarnation = workload.spec.name, workload.incarnation
        if not workload.exists:
            with self.change(DEPLOYMENTS.name, name) as store:
                store.stored[DEPLOYMENTS.name].pop(name, None)
            return
        uid = _uid("Deployment", name, incarnation)
        replica_sets = _replica_sets(workload)
        history = self._generations.setdefault(workload, [])
        if workload.wishes not in history[-1:]:
            history.append(workload.wishes)
        metadata = {"name": name, "namespace": served_objects.NAMESPACE, "uid": uid}
        metadata |= {"generation": len(history), "annotations": {_REVISION: str(len(replica_sets))}}
        parts = _deployment_parts(workload, f"{name}-{replica_sets[-1].template}")
        is_observed = workload.observed in (None, workload.wishes)
        parts["status"]["observedGeneration"] = len(history) - (not is_observed)
        self.put(DEPLOYMENTS.name, name, metadata=metadata, **parts)
        for revision, each in enumerate(replica_sets, start=1):
            self._publish_replica_set(workload, revision, each)

    def _publish_replica_set(self, workload, revision, replica_set):
        spec, incarnation = workload.spec, workload.incarnation
        name, replicas = f"{spec.name}-{replica_set.template}", replica_set.scaled_for
        created = self._creation_times.setdefault(name, self.seconds if revision > 1 else LONG_AGO)
        metadata = {
            "name": name,
            "namespace": served_objects.NAMESPACE,
            "uid": _uid("ReplicaSet", name, incarnation),
            "creationTimestamp": _timestamp(created),
            "annotations": {
                _REVISION: str(revision),
                "deployment.kubernetes.io/desired-replicas": str(replicas),
                "deployment.kubernetes.io/max-replicas": str(
                    spec.rolling_update.most_pods(replicas)
                ),
            },
            **_owned_by("Deployment", spec.name, incarnation),
        }
        pods = [pod for pod in workload.active_pods if _template_of(pod) == replica_set.template]
        wanted = {"replicas": replica_set.size}
        self.put(REPLICA_SETS.name, name, metadata=metadata, spec=wanted, status=_counts(pods))

    def read_scale(self, resource, name):
        if not self.cluster.scene.may_read_scale:
            raise Forbidden("forbidden", permission=f"get {resource}/scale")
        owner, _, template = name.partition("-")
        workload = self.cluster.workloads[owner]
        if not workload.exists:
            raise NotFound(f"{resource} {name} not found")
        replicas, pods = workload.replicas, workload.active_pods
        if template:
            replicas = next(e.size for e in _replica_sets(workload) if e.template == template)
            pods = [pod for pod in pods if _template_of(pod) == template]
        return {
            "spec": {"replicas": replicas} if replicas else {},
            "status": {"replicas": len(pods)},
        }

    def write_hold(self, document):
        stored = self.store.stored[HOLDS].get(document["metadata"]["name"])
        created = stored["metadata"]["creationTimestamp"] if stored else _timestamp(self.seconds)
        metadata = document["metadata"] | {"creationTimestamp": created}
        written = super().write_hold(document | {"metadata": metadata})
        if (turn := _turn_time(written)) and turn != _turn_time(stored or {}):
            self._note_turn(self._pods[metadata["name"]])
        return written

    def _note_turn(self, pod):
        pod.workload.turns.append(self.seconds)
        if pod.calls:  # the gate answers a first call as soon as the pod has its turn
            self.cluster.announce(Moment.TURN, pod.workload, pod)

    def scale(self, name, document):
        version = self.find(DEPLOYMENTS.name, name)["metadata"]["resourceVersion"]
        if document["metadata"]["resourceVersion"] != version:
            raise Conflict("the object has been modified")
        workload, replicas = self.cluster.workloads[name], document["spec"]["replicas"]
        ban = workload.spec.ban
        if ban is Ban.SCALING or (ban is Ban.SCALE_DOWN and replicas < workload.replicas):
            raise Rejected(_denial(ban))
        if replicas > workload.replicas:
            workload.surged_to.add(replicas)
            self.cluster.announce(Moment.SURGE, workload)
        elif replicas < workload.replicas:
            workload.scale_downs.append(ScaleDown(self.seconds, replicas))
            if self.cluster.budget(workload):
                workload.miscounts.record(self.seconds, is_true=True)
        self.cluster.scale(workload, replicas)
        return document

    def evict_as_dry_run(self, uid):
        if (ban := self._pods[uid].spec.ban) in (Ban.EVICTION, Ban.USHERS_EVICTION):
            raise Rejected(_denial(ban))

    def annotate_pod(self, metadata, manager):
        name = metadata["name"]
        stored = self.find(PODS.name, name)["metadata"]
        if any(metadata.get(key, stored[key]) != stored[key] for key in ("uid", "resourceVersion")):
            raise Conflict("the object has been modified")
        uid = stored["uid"]
        self._annotations.setdefault(uid, {})[manager] = metadata.get("annotations", {})
        pod, annotations = self._pods[uid], self._annotations_of(uid)
        pod.annotation_changes += annotations != pod.annotations
        if _PROMPT in annotations.keys() - pod.annotations.keys():
            pod.workload.prompts.append(self.seconds)
        pod.annotations = annotations
        pod.deletion_cost = int(annotations.get(_DELETION_COST, 0))
        pod.do_not_disrupt_until = -NEVER
        if duration := annotations.get(_DO_NOT_DISRUPT):
            pod.do_not_disrupt_until = int(pod.scheduled) + int(duration.removesuffix("s"))
        self._publish_pod(pod, uid)
        self.cluster.reconcile()
        return self.find(PODS.name, name)

    def write_config_map(self, document):
        metadata = document["metadata"] | {"uid": "config-map"}
        self.put(CONFIG_MAPS.name, metadata["name"], metadata=metadata, data=document["data"])
        return self.find(CONFIG_MAPS.name, metadata["name"])

    def _run_responder(self, resource, before, after):
        """The responder takes the pod out of service, and puts it back if the Eviction ends."""
        if resource != "evictions" or not after:
            return
        pod = self._pods[after["spec"]["target"]["pod"]["uid"]]
        if _is_active(after) and not _is_active(before):
            self._set_prepared(pod, is_prepared=True)
            name = after["metadata"]["name"]
            asyncio.get_running_loop().call_later(RESPONDER_SECONDS, self._finish_responder, name)
        elif reasons(after) and not reasons(before or {}):
            self._set_prepared(pod, is_prepared=False)

    def _set_prepared(self, pod, *, is_prepared):
        if pod.deleted == NEVER and pod.prepared.record(self.seconds, is_true=is_prepared):
            self.cluster.log(pod, "responder started" if is_prepared else "responder canceled")
            self.cluster.reconcile()

    def _finish_responder(self, eviction):
        if _is_active(self.store.evictions.get(eviction)):
            with self.change("evictions", eviction) as store:
                store.report(eviction, FAILOVER, {"completionTime": format_time(store.now)})


class SurgeLink(NodeLink):
    """Also serves the calls that surge makes, and the sizes of workloads."""

    async def get(self, resource, key, *, subresource="", **options):
        if subresource == "scale":
            read = partial(self._world.read_scale, resource.name, key.name)
            return await self._call(read, self._world.read_seconds)
        return await super().get(resource, key, **options)

    def watch(self, resource, version, opened=lambda: None, **options):
        return super().watch(resource, version, opened, **options)

    async def create(self, resource, namespace, document):
        if resource == CONFIG_MAPS:
            return await self._call(lambda: self._world.write_config_map(document))
        return await super().create(resource, namespace, document)

    async def replace(self, resource, key, document, **_):
        if resource == CONFIG_MAPS:
            return await self._call(lambda: self._world.write_config_map(document))
        if resource == DEPLOYMENTS:
            return await self._call(lambda: self._world.scale(key.name, document))
        return await super().replace(resource, key, document)

    async def evict(self, pod, uid, options=None, *, dry_run=False, **_):
        if dry_run:
            return await self._call(lambda: self._world.evict_as_dry_run(uid))
        return await super().evict(pod, uid, options)

    async def apply(self, resource, key, document, **options):
        if resource == PODS:
            metadata, manager = document["metadata"], options["manager"]
            return await self._call(lambda: self._world.annotate_pod(metadata, manager))
        if "surge" in options["manager"]:
            options["manager"] = "usher-wait"  # the world takes its writes as a responder's reports
        return await super().apply(resource, key, document, **options)


def _denial(ban):
    return f'admission webhook "rules.example.com" denied the request: a rule bans {ban}'


def _is_active(eviction):
    return states(eviction or {}).get(FAILOVER) == "Active"


def _waits(spec):
    yield {"atMost": f"{spec.at_most}s", "keepAvailable": True}
    if spec.busy_seconds and spec.is_service:
        yield {"atMost": "1h", "while": {"matchLabels": {"busy": "true"}}}
    elif spec.busy_seconds:
        yield {"atMost": "1h"}


def _timestamp(seconds):
    return format_time(instant(int(seconds)))


def _selector(app):
    return {"selector": {"matchLabels": {"app": app}}}


def _turn_time(hold):
    return hold.get("status", {}).get("workload", {}).get("turnTime")


def _uid(kind, name, incarnation):
    return f"{kind.lower()}s-{name}" + "-again" * incarnation


def _owned_by(kind, name, incarnation):
    owner = {"kind": kind, "name": name, "uid": _uid(kind, name, incarnation), "controller": True}
    return {"ownerReferences": [owner]}


def _pod_document(pod, now, kubelet_ahead):
    spec = pod.spec
    responders = [(FAILOVER, 9000)] if spec.has_responder else []
    if spec.lists_surge:
        responders.append((SURGE_RESPONDER, 1000))
    document = served_objects.pod(pod.name, 0, responders, **_pod_status(pod, kubelet_ahead))
    if state := _container_state(pod, now):
        container = {"name": "app", "ready": pod.ready.is_open, "state": state}
        document["status"]["containerStatuses"] = [container]
    document["spec"]["nodeName"] = pod.node.name if pod.node else ""
    document["spec"]["restartPolicy"] = "Always" if spec.is_service else "Never"
    if pod.is_tied:
        claim = {"claimName": pod.home}
        document["spec"]["volumes"] = [{"name": "data", "persistentVolumeClaim": claim}]
    metadata = document["metadata"]
    metadata["creationTimestamp"] = _timestamp(pod.created)
    metadata["labels"] = {"app": spec.name, "busy": str(now < pod.busy_until).lower()}
    if spec.shares_pdb:
        metadata["labels"] |= _SHARED
    template = _template_of(pod)
    if spec.kind in _HASH_LABELS:
        metadata["labels"][_HASH_LABELS[spec.kind]] = template
        metadata |= _owned_by("ReplicaSet", f"{spec.name}-{template}", pod.incarnation)
    else:
        metadata |= _owned_by(spec.kind, spec.name, pod.incarnation)
    if spec.kind == "StatefulSet":
        metadata["labels"]["controller-revision-hash"] = template
    if pod.deleted < NEVER:
        metadata["deletionTimestamp"] = _timestamp(pod.gone)
        metadata["deletionGracePeriodSeconds"] = spec.grace
    return document


def _container_state(pod, now):
    spec = pod.spec
    if not (spec.reports_steps and pod.node):
        return None
    if pod.ready or now >= pod.started + spec.startup / 2:
        return {"running": {}}
    if spec.pull_error:
        return {"waiting": {"reason": "ErrImagePull", "message": spec.pull_error}}
    return {"waiting": {"reason": "ContainerCreating"}}


def _pod_status(pod, kubelet_ahead):
    if not pod.node:
        condition = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
        if pod.spec.conflict:
            condition["message"] = f"0/2 nodes are available: {pod.spec.conflict}."
        return {"phase": "Pending", "conditions": [condition]}
    since = pod.scheduled
    if pod.ready:
        since = pod.ready[-1].start if pod.ready.is_open else pod.ready[-1].end
    condition = {
        "type": "Ready",
        "status": str(pod.ready.is_open),
        "lastTransitionTime": _timestamp(since + kubelet_ahead),
    }
    phase = "Running" if pod.started < NEVER else "Pending"
    start = _timestamp(pod.scheduled + kubelet_ahead)
    return {"phase": phase, "conditions": [condition], "startTime": start}


def _template_of(pod):
    return _NEW if pod.is_extra else template_hash(pod.revision)


def _replica_sets(workload):
    """Return the oldest first."""
    if workload.spec.changes:
        sets = workload.replica_sets
        return [
            _ReplicaSet(template_hash(revision), size, sets.scaled_for[revision])
            for revision, size in sorted(sets.sizes.items())
        ]
    replicas = workload.replicas
    old = _ReplicaSet(template_hash(0), replicas, replicas)
    extra = len({pod.place for pod in workload.pods if pod.is_extra})
    return [old, _ReplicaSet(_NEW, extra, replicas)] if extra else [old]


def _counts(pods):
    ready = sum(pod.ready.is_open for pod in pods)
    return {"replicas": len(pods), "readyReplicas": ready, "availableReplicas": ready}


def _deployment_parts(workload, newest):
    spec, pods = workload.spec, workload.active_pods
    updated = sum(pod.revision == workload.revision for pod in pods)
    if any(pod.is_extra for pod in workload.pods):
        updated = sum(pod.is_extra for pod in pods)
    status = _counts(pods) | {"updatedReplicas": updated}
    status["conditions"] = [_progress(workload, newest, is_complete=updated == len(pods))]
    failure = {"type": "ReplicaFailure", "status": "True"}
    if workload.is_denied:
        status["conditions"].append(failure | {"reason": "FailedCreate", "message": _QUOTA_ERROR})
    elif workload.has_undeletable_pods:
        message = _denial(spec.ban)
        status["conditions"].append(failure | {"reason": "FailedDelete", "message": message})
    surge, unavailable = spec.rolling_update
    strategy = {"type": spec.strategy}
    if spec.strategy == "RollingUpdate":
        strategy["rollingUpdate"] = {"maxSurge": surge, "maxUnavailable": unavailable}
    wanted = {"replicas": workload.replicas, "strategy": strategy, "paused": workload.is_paused}
    return {"spec": wanted | _selector(spec.name), "status": status}


def _progress(workload, newest, *, is_complete):
    status, reason, verb = "True", "ReplicaSetUpdated", "is progressing"
    if workload.spec.stuck_nodes:
        status, reason, verb = "False", "ProgressDeadlineExceeded", "has timed out progressing"
    elif is_complete:
        reason, verb = "NewReplicaSetAvailable", "has successfully progressed"
    message = f'ReplicaSet "{newest}" {verb}.'
    return {"type": "Progressing", "status": status, "reason": reason, "message": message}
