"""Parts of the narrow models with which caches decode all pods. See ``drain/objects/pod.py``."""

from rules.model.api import ApiType, Time


class BasePodMeta(ApiType):
    name: str = ""
    namespace: str = ""
    uid: str = ""
    deletion_timestamp: Time | None = None
    annotations: dict[str, str] = {}


class SpecWithNodeName(ApiType):
    node_name: str = ""


class StatusWithPhase(ApiType):
    phase: str = ""
