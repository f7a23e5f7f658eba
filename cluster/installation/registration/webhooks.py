"""Webhook configurations, without the paths of their webhooks, which can hold the gate secret."""

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple
from urllib.parse import urlsplit

import msgspec

from cluster.resources import MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS, Resource
from drain.objects.key import Key
from rules.model.api import ApiType, ObjectMeta
from rules.model.policies import LabelSelector, selector_matches

START_WEBHOOK: Final = "start.gate.usher.dev"
"""The gate's webhook that is called with the secret."""
ADMITTING_WEBHOOKS: Final = (START_WEBHOOK, "retry.gate.usher.dev")
"""The gate's mutating webhooks, which label the calls that they admit."""
LAST_TRY: Final = "gate.usher.dev"
"""The webhook that has the chart value ``registration.gate.failurePolicy``."""
CLOSED_WEBHOOKS: Final = ("closed.gate.usher.dev", "namespaces.closed.gate.usher.dev")
"""The webhooks that ``registration.gate.failClosed`` adds."""
GATE_WEBHOOKS: Final = (*ADMITTING_WEBHOOKS, LAST_TRY, *CLOSED_WEBHOOKS)
"""A call to any one of them is enough to hold a pod."""
_MAIN_WEBHOOK: Final = "validate.usher.dev"
KINDS: Final = {
    MUTATING_CONFIGURATIONS: "MutatingWebhookConfiguration",
    VALIDATING_CONFIGURATIONS: "ValidatingWebhookConfiguration",
}


POD_WEBHOOK: Final = "pods.validate.usher.dev"
ADMISSION_SETTINGS: Final = "usher.dev/admission-settings"
"""The annotation in which the chart publishes the webhook's settings, as a configuration file."""


class WebhookRule(ApiType):
    operations: tuple[str, ...] = ()
    api_groups: tuple[str, ...] = ()
    resources: tuple[str, ...] = ()
    scope: str = "*"
    api_versions: tuple[str, ...] = ()

    def matches_creation(self, *resources: str) -> bool:
        """Whether it matches creating one of ``resources`` in the core API group."""
        return (
            not {"CREATE", "*"}.isdisjoint(self.operations)
            and not {"", "*"}.isdisjoint(self.api_groups)
            and not set(resources).isdisjoint(self.resources)
            and self.scope != "Cluster"
        )

    @property
    def matches_evictions(self) -> bool:
        has_version = not self.api_versions or not {"v1", "*"}.isdisjoint(self.api_versions)
        return has_version and self.matches_creation("pods/eviction", "pods/*", "*/eviction", "*/*")


def matches_evictions(rules: Iterable[WebhookRule]) -> bool:
    return any(each.matches_evictions for each in rules)


class _ServiceReference(ApiType):
    namespace: str = ""
    name: str = ""
    port: int = 443


class _ClientConfig(ApiType):
    service: _ServiceReference | None = None
    host: str = msgspec.field(default="", name="url")
    ca_bundle: str = ""

    def __post_init__(self) -> None:
        msgspec.structs.force_setattr(self, "host", urlsplit(self.host).hostname or "")


class NamedExpression(ApiType):
    """A match condition, or a variable of an admission policy."""

    name: str = ""
    expression: str = ""

    @property
    def normalized(self) -> str:
        """The expression, however YAML has folded it."""
        return " ".join(self.expression.split())


class Webhook(ApiType):
    """An entry of a webhook configuration."""

    name: str = ""
    namespace_selector: LabelSelector | None = None
    object_selector: LabelSelector = LabelSelector()
    failure_policy: str = ""
    rules: tuple[WebhookRule, ...] = ()
    client_config: _ClientConfig = _ClientConfig()
    match_conditions: tuple[NamedExpression, ...] = ()

    @property
    def service(self) -> Key | None:
        """None if the webhook has a URL."""
        service = self.client_config.service
        return Key(service.namespace, service.name) if service else None

    @property
    def is_beside_api_server(self) -> bool:
        """Whether it listens on loopback, as those of a managed control plane do."""
        return self.client_config.host in ("localhost", "127.0.0.1", "::1")

    @property
    def is_filtered(self) -> bool:
        """Whether a match condition or an object selector could make it skip a dry run."""
        return bool(self.match_conditions) or self.object_selector != LabelSelector()

    def selects(self, labels: Mapping[str, str], namespace_labels: Mapping[str, str]) -> bool:
        """Whether its selectors match an object. Its match conditions may still skip that."""
        is_in_namespace = selector_matches(self.namespace_selector, namespace_labels)
        return is_in_namespace and selector_matches(self.object_selector, labels)

    @property
    def belongs_to_usher(self) -> bool:
        return self.name.endswith(".usher.dev")


class WebhookConfiguration(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    webhooks: tuple[Webhook, ...] = ()

    @property
    def active_webhooks(self) -> tuple[Webhook, ...]:
        """The chart turns a webhook off by removing its rules."""
        return tuple(each for each in self.webhooks if each.rules)


class ConfigurationKey(NamedTuple):
    resource: Resource
    name: str

    def __str__(self) -> str:
        return f"{KINDS[self.resource]}/{self.name}"


def find_installations(configurations: Mapping[ConfigurationKey, Iterable[Webhook]]) -> list[str]:
    """Return the name that starts the names of all objects of each installed chart."""
    return [
        key.name
        for key, webhooks in configurations.items()
        if any(each.name == _MAIN_WEBHOOK for each in webhooks)
    ]
