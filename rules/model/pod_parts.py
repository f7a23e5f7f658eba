"""Parts shared by the Pod decoders. For speed, each decoder declares only the fields it reads."""

from rules.model.api import ApiType, Condition, PodSpec, Time


class BasePodMeta(ApiType):
    name: str = ""
    namespace: str = ""
    uid: str = ""
    deletion_timestamp: Time | None = None
    annotations: dict[str, str] = {}


class SpecWithNodeName(ApiType):
    node_name: str = ""


class ScheduledPodSpec(PodSpec):
    node_name: str = ""


class StatusWithPhase(ApiType):
    phase: str = ""


class StatusWithConditions(StatusWithPhase):
    conditions: tuple[Condition, ...] = ()
