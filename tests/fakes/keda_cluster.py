"""Surge's in-memory cluster, with KEDA, its HPA and field managers."""

from cluster.failures import Conflict
from cluster.resources import AUTOSCALERS, DEPLOYMENTS
from controller.add_ons.surge.keda import SCALED_OBJECTS
from drain.objects.key import Key
from tests.fakes.programs import keda
from tests.fakes.surge_cluster import NAMESPACE, World

WEB, HPA = Key(NAMESPACE, "web"), Key(NAMESPACE, keda.HPA_NAME)


class KedaWorld(World):
    """Each tick runs KEDA, and an HPA whose metrics ask for as few replicas as it allows."""

    def __init__(self, replicas=1, annotations=None, **spec):
        self.is_keda_running = False
        self.is_active = True
        self.has_metrics = True
        """Without them, the HPA only enforces its minimum."""
        self.denials = {}
        """The error for each verb on ScaledObjects."""
        super().__init__(web=replicas)
        document = keda.scaled_object(annotations, **spec)
        document["metadata"]["uid"] = "scaled"
        self.original = self._store(SCALED_OBJECTS, WEB, document)["spec"]
        self.is_keda_running = True
        self.tick()

    @property
    def scaled(self):
        return self.stored[SCALED_OBJECTS, WEB]

    @property
    def hpa(self):
        return self.stored.get((AUTOSCALERS, HPA))

    def edit(self, annotations=None, **spec):
        metadata = self.scaled["metadata"] | {"annotations": annotations or {}}
        self._store(SCALED_OBJECTS, WEB, {"metadata": metadata, "spec": self.scaled["spec"] | spec})

    def tick(self):
        if self.is_keda_running:
            self.stored.pop((AUTOSCALERS, HPA), None)
            if desired := keda.desired_autoscaler(self.scaled):
                self._store(AUTOSCALERS, HPA, desired)
        if (DEPLOYMENTS, WEB) not in self.stored:
            return
        if not self.is_active:
            self.scale("web", keda.replicas_while_inactive(self.scaled, self.replicas("web")))
        if self.hpa and self.replicas("web"):
            minimum = self.hpa["spec"]["minReplicas"]
            self.scale("web", minimum if self.has_metrics else max(minimum, self.replicas("web")))
        super().tick()

    async def get(self, resource, key):
        if resource is SCALED_OBJECTS and "get" in self.denials:
            raise self.denials["get"]
        return await super().get(resource, key)

    async def merge(self, resource, key, changes):
        if "patch" in self.denials:
            raise self.denials["patch"]
        stored = await self.get(resource, key)
        if stored["metadata"]["resourceVersion"] != changes["metadata"]["resourceVersion"]:
            raise Conflict("it has changed")
        merged = stored["spec"] | changes["spec"]
        spec = {name: value for name, value in merged.items() if value is not None}
        assert 0 <= spec.get("minReplicaCount", 0) <= spec.get("maxReplicaCount", 100)
        return await self._write(resource, key, stored | {"spec": spec})


def managed(manager, *fields, operation="Apply"):
    spec = {f"f:{name}": {} for name in fields}
    entry = {"manager": manager, "operation": operation, "apiVersion": keda.API_VERSION}
    return entry | {"fieldsType": "FieldsV1", "fieldsV1": {"f:spec": spec}}


class ManagedWorld(KedaWorld):
    """A change of ``minReplicaCount`` makes its writer the only owner, as in the API server."""

    def set_owners(self, *entries):
        self.scaled["metadata"]["managedFields"] = list(entries)

    async def merge(self, resource, key, changes):
        if "spec" in changes:
            usher = managed("usher-controller", "minReplicaCount", operation="Update")
            self.set_owners(managed("helm", "triggers"), usher)
            return await super().merge(resource, key, changes)
        self.set_owners(*changes["metadata"]["managedFields"])
        return self.scaled
