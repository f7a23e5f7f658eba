"""Find out whether the API server can call Usher, by sending dry runs through it.

Only the API server knows whether its network reaches the webhook, and whether it trusts the
certificate. Most of Usher's webhooks fail open, so Usher marks its answer with a warning.
"""

import asyncio
from base64 import b64decode
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Final

from cryptography import x509

from certs.contents import decode_bundle
from cli.connection.namespaces import reject_missing_namespace
from cli.connection.unreadable import skip_and_report
from cluster.failures import Forbidden, NotFound, Rejected, ServerFailure
from cluster.installation.registration.client import (
    RegistrationClient,
    find_namespace,
    read_policy_faults,
)
from cluster.installation.registration.faults import (
    WRONG_SECRET,
    Cause,
    Fault,
    Registration,
    find_faults,
)
from cluster.installation.registration.policy_faults import Gate
from cluster.installation.registration.probe import Probe
from cluster.installation.registration.webhooks import (
    KINDS,
    START_WEBHOOK,
    ConfigurationKey,
    Webhook,
    WebhookConfiguration,
    find_installations,
)
from cluster.reads import if_permitted

_PATIENCE_SECONDS: Final = 10
"""How long a fault may last. After a rollout, API servers need a moment to see a new caBundle."""
_RETRY_SECONDS: Final = 2
_POLICY_WEBHOOK: Final = "policies.validate.usher.dev"
"""Every release registers it, and no chart value narrows what it sees."""

_NO_ANSWER: Final = Fault(
    Cause.NO_ANSWER,
    "does not reach Usher. Probably a firewall blocks the API server, caBundle has the wrong CA, "
    "or Usher's certificate lacks the Service's name",
    "allow TCP from the API server to Usher's pods, in firewalls and NetworkPolicies, on the port "
    "in the chart value webhook.port (by default 9443). Check that caBundle has the CA of Usher's "
    "certificate, and that the certificate has the DNS name SERVICE.NAMESPACE.svc, by default "
    "usher.usher-system.svc. See docs/install.md#firewalls",
)
_OTHER_CA: Final = Fault(
    Cause.NO_CA_BUNDLE,
    "has none of the CAs with which the API server reached Usher",
    "give all of Usher's webhook configurations the same caBundle",
)


@dataclass(slots=True)
class ProbeReport:
    answered: list[ConfigurationKey] = field(default_factory=list)
    faults: dict[ConfigurationKey | str, Fault] = field(default_factory=dict)
    """By webhook configuration or admission policy."""
    notes: list[str] = field(default_factory=list)
    """What could not be checked, and faults that do not keep the API server from calling."""


class WebhookProbe:
    def __init__(
        self,
        client: RegistrationClient,
        expected: Sequence[ConfigurationKey],
        namespace: str,
        labels: Mapping[str, str],
    ) -> None:
        """The dry run of a policy goes to ``namespace``, and has ``labels``."""
        self._client = client
        self._expected = expected
        self._namespace = namespace
        self._labels = labels

    async def run(self) -> ProbeReport:
        """Probe until no fault is left, or the patience has ended. Raises ClusterFailure."""
        clock = asyncio.get_running_loop()
        deadline = clock.time() + _PATIENCE_SECONDS
        while True:
            report = await self._probe()
            if not report.faults or clock.time() >= deadline:
                return report
            await asyncio.sleep(_RETRY_SECONDS)

    async def _probe(self) -> ProbeReport:
        registration = await self._read_registration()
        report = ProbeReport(faults=dict(find_faults(registration)))
        if not report.faults:
            await self._compare_policies(registration, report)
        dry_runs = {_POLICY_WEBHOOK: self._send_policy, START_WEBHOOK: self._send_eviction}
        for name, send in dry_runs.items():
            if report.faults:
                return report
            if found := _find_webhook(registration, name):
                await send(*found, report)
            else:
                report.notes.append(f"Not checked: the webhook {name} is not registered.")
        if report.answered:
            others = _with_other_cas(registration, report.answered[0])
            report.faults |= dict.fromkeys(others, _OTHER_CA)
        return report

    async def _read_registration(self) -> Registration:
        configurations = {
            ConfigurationKey(resource, each.metadata.name): each.active_webhooks
            for resource in KINDS
            for each in await self._client.list(
                resource, WebhookConfiguration, on_unreadable=skip_and_report
            )
            if any(webhook.belongs_to_usher for webhook in each.active_webhooks)
        }
        registration = Registration(configurations, self._expected)
        services = {
            key: service
            for key in registration.called_services
            if key.namespace == self._namespace
            and (service := await self._client.read_service(key))
        }
        return registration._replace(services=services)

    async def _compare_policies(self, registration: Registration, report: ProbeReport) -> None:
        """Find the evictions that fail because they do not reach the gate."""
        configurations = registration.configurations
        gate = Gate(list(chain(*configurations.values())))
        if gate.holds is False:
            return
        denials: list[Forbidden] = []
        read = read_policy_faults(self._client, find_installations(configurations), gate)
        for subject, fault in (await if_permitted(read, denials) or {}).items():
            if fault.cause is Cause.POLICY_TOO_WIDE:
                report.faults[subject] = fault
            else:
                report.notes.append(f"Warning: {subject} {fault.message}. Run 'usher check'.")
        report.notes += (
            f"Not checked: the admission policies, without the permission to {each.permission}."
            for each in denials
        )

    async def _send_policy(self, key: ConfigurationKey, _: Webhook, report: ProbeReport) -> None:
        try:
            has_answered = await self._client.probe_webhook(self._namespace, self._labels)
        except (NotFound, Rejected, ServerFailure) as failure:
            if isinstance(failure, NotFound):
                await reject_missing_namespace(self._client, self._namespace)
            report.notes.append(f"Not checked: {key}. The dry run of a policy failed: {failure}")
            return
        if has_answered:
            report.answered.append(key)
        else:
            report.faults[key] = _NO_ANSWER

    async def _send_eviction(
        self, key: ConfigurationKey, gate: Webhook, report: ProbeReport
    ) -> None:
        if gate.is_filtered:
            report.notes.append(f"Not checked: {key}. Its match conditions may skip a dry run.")
            return
        namespace = await find_namespace(self._client, gate)
        if not namespace:
            report.notes.append(f"Not checked: {key}. It selects no namespace.")
            return
        answer = await self._client.probe_gate(namespace)
        if answer.has_failed:
            report.faults[key] = _NO_ANSWER
        elif answer.probe is Probe.ANSWERED:
            report.answered.append(key)
        else:
            report.notes.append(f"Not checked: {key}. Another admission rule denied the dry run.")
        if answer.has_wrong_secret:
            report.notes.append(f"Warning: {key} {WRONG_SECRET.message}. Run 'usher check'.")


def _find_webhook(registration: Registration, name: str) -> tuple[ConfigurationKey, Webhook] | None:
    for key, webhooks in registration.configurations.items():
        for webhook in webhooks:
            if webhook.name == name:
                return key, webhook
    return None


def _with_other_cas(
    registration: Registration, answered: ConfigurationKey
) -> Iterator[ConfigurationKey]:
    """Yield the configurations that share no CA with one that has reached Usher."""
    trusted = set(_authorities(registration.configurations[answered][0]))
    for key, webhooks in registration.configurations.items():
        if trusted and any(trusted.isdisjoint(_authorities(each)) for each in webhooks):
            yield key


def _authorities(webhook: Webhook) -> Sequence[x509.Certificate]:
    try:
        return decode_bundle(b64decode(webhook.client_config.ca_bundle))
    except ValueError:
        return ()
