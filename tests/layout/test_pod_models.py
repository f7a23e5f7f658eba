"""``drain.objects`` has the model of a pod. Only admission and the caches of all pods have more."""

import pkgutil
from importlib import import_module

from msgspec import structs

from drain.objects.pod import Pod
from rules.model.api import ApiType
from rules.model.field_validation import nested_model
from tools import ROOT

PACKAGES = ("certs", "cli", "cluster", "controller", "drain", "rules", "webhook")
POD_FIELDS = {
    "spec": {"containers", "evictionResponders", "nodeName", "tolerations", "volumes"},
    "status": {"containerStatuses", "phase", "startTime"},
}
NARROW_MODELS = {
    "cli.status.overview.PartialPod",
    "controller.eviction.caches._WatchedPod",
    "controller.eviction.planning.snapshot.TargetPod",
    "rules.model.api.Pod",
}
OTHER_KINDS = {
    "cli.drain.volumes._Attachment",
    "cli.forecast.objects.storage.PersistentVolume",
    "rules.model.hold_record.EvictionHold",
}
"""These have a field with the same name as one of a pod's."""


def subclasses(base):
    return {*(each, *subclasses(each)) for each in base.__subclasses__()}


def has_pod_fields(model):
    parts = {each.name: nested_model(each.type) for each in structs.fields(model)}
    return any(
        (part := parts.get(name)) and not names.isdisjoint(part.__struct_encode_fields__)
        for name, names in POD_FIELDS.items()
    )


def test_only_admission_and_the_caches_of_all_pods_have_their_own_model_of_a_pod():
    for package in PACKAGES:
        for module in pkgutil.walk_packages([ROOT / package], f"{package}."):
            import_module(module.name)
    own = (each for each in subclasses(ApiType) if each.__module__.partition(".")[0] in PACKAGES)
    found = {f"{each.__module__}.{each.__name__}" for each in own if has_pod_fields(each)}
    assert found - OTHER_KINDS == {f"{Pod.__module__}.Pod", *NARROW_MODELS}
