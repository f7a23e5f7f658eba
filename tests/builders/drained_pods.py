"""The pods and PDBs of a drain, as the preflight checks see them."""

import json
from datetime import UTC, datetime
from typing import Any, Final

from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.decode import decode_model

NOW: Final = datetime(2026, 7, 1, 12, tzinfo=UTC)
FAILOVER: Final = "db.acme.io/failover"
PROXY: Final = "mesh.acme.io/drain"


def owner(kind: str = "ReplicaSet", api_version: str = "apps/v1") -> dict[str, Any]:
    return {"apiVersion": api_version, "kind": kind, "name": "web", "uid": "u", "controller": True}


def declared(*names: str) -> list[dict[str, Any]]:
    """Return the responders with ascending priority, so that the first one runs last."""
    return [{"name": name, "priority": 2000 + place} for place, name in enumerate(names)]


def annotated(*names: str) -> dict[str, str]:
    return {RESPONDERS_ANNOTATION: json.dumps(declared(*names))}


def pod(name: str = "web-0", *, phase: str = "Running", **more: Any) -> Pod:
    """A healthy pod of a ReplicaSet; ``more``: parts of its metadata or its spec."""
    in_spec = {"volumes", "evictionResponders", "schedulingGroup"}
    metadata = {
        "name": name,
        "namespace": "shop",
        "uid": f"uid-of-{name}",
        "labels": {"app": "web"},
        "ownerReferences": [owner()],
    }
    value = {
        "metadata": metadata | {key: each for key, each in more.items() if key not in in_spec},
        "spec": {"nodeName": "node-1"} | {key: more[key] for key in in_spec & more.keys()},
        "status": {"phase": phase, "conditions": [{"type": "Ready", "status": "True"}]},
    }
    return decode_model(Pod, value)


def budget(name: str = "web", allowed: int = 0, **status: Any) -> Pdb:
    """A PDB that requires one of two healthy pods. ``status`` overrides its fields."""
    counted = {"currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 2}
    value = {
        "metadata": {"name": name, "namespace": "shop"},
        "spec": {"selector": {"matchLabels": {"app": "web"}}},
        "status": {**counted, "disruptionsAllowed": allowed, **status},
    }
    return decode_model(Pdb, value)
