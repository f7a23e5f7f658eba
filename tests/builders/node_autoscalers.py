"""Karpenter's NodePools, and the status that cluster-autoscaler publishes."""

import yaml

IN_POOL = {"karpenter.sh/nodepool": "main"}
READY = {"conditions": [{"type": "Ready", "status": "True"}]}


def node_pool(status=READY, metadata=None, **spec):
    used = {"resources": {"cpu": "4", "nodes": "1"}}
    return {"metadata": {"name": "main"} | (metadata or {}), "spec": spec, "status": used | status}


def node_group(name, size, max_size, scale_up="NoActivity"):
    counts = {"nodeCounts": {"registered": {"total": size, "ready": size}}}
    health = {"status": "Healthy", "cloudProviderTarget": size, "maxSize": max_size, **counts}
    return {"name": name, "health": health, "scaleUp": {"status": scale_up}}


def autoscaler_status(time, *groups, health="Healthy"):
    written = f"{time:%Y-%m-%d %H:%M:%S}.123456789 +0000 UTC"
    status = {"autoscalerStatus": "Running", "clusterWide": {"health": {"status": health}}}
    return yaml.safe_dump(status | {"time": written, "nodeGroups": groups})
