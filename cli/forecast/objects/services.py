"""The Service fields that say which pods get its traffic, and on which ports."""

from rules.model.api import ApiType, ObjectMeta


class ServicePort(ApiType):
    protocol: str = "TCP"
    target_port: int | str = 0
    """The number or the name of a pod's port. The API server defaults it to ``port``."""


class _ServiceSpec(ApiType):
    type: str = ""
    selector: dict[str, str] = {}
    ports: tuple[ServicePort, ...] = ()
    publish_not_ready_addresses: bool = False


class Service(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _ServiceSpec = _ServiceSpec()

    @property
    def follows_readiness(self) -> bool:
        """Whether its clients get exactly the ready pods of its selector.

        Kubernetes ignores the selector of an ExternalName Service, and an empty one.
        """
        spec = self.spec
        has_endpoints = bool(spec.selector) and spec.type != "ExternalName"
        return has_endpoints and not spec.publish_not_ready_addresses
