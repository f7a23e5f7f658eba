"""An owner reference identifies a ReplicaSet only in the pod's own namespace."""

from types import SimpleNamespace

import pytest

from cluster.drain.hold.nodes import NodeReader
from controller.add_ons.surge.reader import Reader
from drain.objects.key import Key
from rules.model.api import OwnerReference

REPLICA_SET = OwnerReference(kind="ReplicaSet", name="web-a", uid="shop/web-a")


async def get_replica_set(_resource, key):
    owner = {"kind": "Deployment", "name": "web", "uid": f"{key.namespace}/web", "controller": True}
    return {"metadata": {"uid": "/".join(key), "ownerReferences": [owner]}}


@pytest.mark.parametrize("namespaces", [("copy", "shop"), ("shop", "copy")])
async def test_copied_pod_and_original_each_find_their_own_deployment(namespaces):
    cluster = SimpleNamespace(get=get_replica_set)
    reader = Reader(cluster, has_autoscalers=False, nodes=NodeReader(cluster))
    for namespace in namespaces:
        found = await reader.find_deployment(Key(namespace, "web-a-0"), "pod", REPLICA_SET)
        assert found.uid == f"{namespace}/web"
    assert reader.is_owned_by(REPLICA_SET, "shop/web")
