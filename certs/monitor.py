"""Report the webhook configurations that are missing, do not reach Usher or have another secret.

It also reports the admission policies on evictions that do not fit the gate.

The agent cannot repair these faults, and they must not fail its readiness probe: the webhook may
still serve other configurations. So they appear in the log and in a metric.
"""

import asyncio
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from typing import Final

import structlog

from certs.agent import describe_failure
from certs.injection import CaBundleClient, ConfigurationRef
from certs.metrics import AgentMetrics
from cluster.client import Document
from cluster.failures import ClusterFailure, Forbidden, NotFound
from cluster.installation.registration.client import (
    RegistrationClient,
    find_namespace,
    read_policy_faults,
)
from cluster.installation.registration.faults import (
    NO_ANSWER,
    POLICY_CAUSES,
    WRONG_SECRET,
    Fault,
    Registration,
    find_faults,
    probe_fault,
)
from cluster.installation.registration.policy_faults import Gate, has_excess
from cluster.installation.registration.probe import GateAnswer, Probe
from cluster.installation.registration.webhooks import (
    START_WEBHOOK,
    ConfigurationKey,
    Webhook,
    WebhookConfiguration,
    find_installations,
)
from cluster.resources import MUTATING_CONFIGURATIONS
from cluster.responses.missing_permissions import is_refusal_final, retry_until_decided
from drain.objects.key import Key
from rules.model.decode import decode

_log = structlog.get_logger()

_CHECK_SECONDS: Final = 60.0
_RECHECK_SECONDS: Final = 10.0
"""The interval while there is a fault."""
_CONFIRMATIONS: Final = 4
"""Checks in a row that must find a fault. Installations and rollouts cause short ones."""


class RegistrationMonitor:
    def __init__(
        self,
        client: RegistrationClient,
        targets: Sequence[ConfigurationRef],
        names: Sequence[str],
        *,
        metrics: AgentMetrics,
        bundles: CaBundleClient,
    ) -> None:
        """Watch ``targets``, which must call one of ``names``. The agent reads with ``bundles``."""
        self._bundles = bundles
        self._client = client
        self._managed = [ConfigurationKey(*each) for each in targets]
        self._names = names
        self._metrics = metrics
        self._sightings: Counter[Fault] = Counter()
        self._reported: dict[Fault, list[str]] = {}
        self._awaits_repair = False
        """Whether a fault was logged. Its repair can pass through faults too short to log."""
        self._logged_denials: set[str] = set()
        self._gated_namespace = ""

    async def run(self) -> None:
        """Check until cancelled."""
        while True:
            try:
                await self.check()
            except (ClusterFailure, OSError) as failure:  # the agent's own reads log these
                _log.debug("cannot check the webhook configurations", error=str(failure))
            await asyncio.sleep(_RECHECK_SECONDS if self._sightings else _CHECK_SECONDS)

    async def check(self) -> None:
        """Check once, and report the faults that have lasted. Raises ClusterFailure."""
        registration = await self._read()
        faults = {str(key): fault for key, fault in find_faults(registration)}
        answer, probe_faults = GateAnswer(), {}
        for key, webhooks in registration.configurations.items():
            gate = next(filter(_sees_every_eviction, webhooks), None)
            if gate is None or str(key) in faults:
                continue
            answer = await self._if_permitted(partial(self._probe, gate)) or GateAnswer()
            is_unknown = answer.probe is Probe.DENIED
            if fault := self._reported_probe_fault(key) if is_unknown else probe_fault(answer):
                probe_faults[str(key)] = fault
        compare = partial(self._compare_policies, registration, answer)
        policy_faults = await self._if_permitted(compare) or {}
        if not has_excess(policy_faults):  # otherwise, the dry run may have skipped the gate
            faults |= probe_faults
        self._report(faults | policy_faults)

    async def _compare_policies(
        self, registration: Registration, answer: GateAnswer
    ) -> dict[str, Fault]:
        """The agent cannot see a rollout, so it assumes one unless no gate is installed."""
        installations = find_installations(registration.configurations)
        gate = Gate(list(chain(*registration.configurations.values())), answer)
        faults = await read_policy_faults(
            self._client, installations, gate._replace(may_be_changing=gate.holds is not False)
        )
        if faults and gate.holds is False and await self._has_other_gate(installations):
            return {}
        return faults

    async def _has_other_gate(self, installations: Sequence[str]) -> bool:
        """Whether an upgrade has added a gate that this agent was not told to manage."""
        for installation in installations:
            with suppress(NotFound, Forbidden):  # with gate=off, the agent may not read it
                await self._client.get(MUTATING_CONFIGURATIONS, Key("", f"{installation}-gate"))
                return True
        return False

    async def _read(self) -> Registration:
        configurations = {
            key: decode(WebhookConfiguration, document).webhooks
            for key, document in (await self._read_configurations()).items()
        }
        registration = Registration(configurations, self._managed, self._names)
        services = {
            key: service
            for key in registration.called_services
            if (service := await self._if_permitted(partial(self._client.read_service, key)))
        }
        return registration._replace(services=services)

    async def _read_configurations(self) -> dict[ConfigurationKey, Document]:
        """Use the agent's reads to look for a fault, but confirm one only with fresh reads."""
        shared = self._bundles.last_read
        if shared is not None and not self._sightings:
            return {ConfigurationKey(*each.target): each.document for each in shared}
        documents = {}
        for key in self._managed:
            with suppress(NotFound):
                documents[key] = await self._client.get(key.resource, Key("", key.name))
        return documents

    async def _probe(self, gate: Webhook) -> GateAnswer:
        """Test the gate in a namespace that it selects. One that has worked is used again."""
        known, self._gated_namespace = self._gated_namespace, ""
        namespace = known or await find_namespace(self._client, gate)
        if not namespace:
            return GateAnswer()
        answer = await self._client.probe_gate(namespace)
        if answer.probe is Probe.ANSWERED and not answer.has_wrong_secret:
            self._gated_namespace = namespace
        return answer

    def _reported_probe_fault(self, key: ConfigurationKey) -> Fault | None:
        """A dry run that fails before it reaches the gate does not show that a fault has ended."""
        faults = (NO_ANSWER, WRONG_SECRET)
        return next((each for each in faults if str(key) in self._reported.get(each, ())), None)

    async def _if_permitted[T](self, call: Callable[[], Awaitable[T]]) -> T | None:
        try:
            return await retry_until_decided(call)
        except Forbidden as denied:
            if not is_refusal_final(denied):
                raise
            if denied.permission not in self._logged_denials:
                self._logged_denials.add(denied.permission)
                _log.warning(
                    "cannot check that API servers reach the webhook",
                    error=describe_failure(denied),
                )
            return None

    def _report(self, faults: dict[str, Fault]) -> None:
        self._sightings = Counter({each: self._sightings[each] + 1 for each in faults.values()})
        lasting: defaultdict[Fault, list[str]] = defaultdict(list)
        for key, fault in faults.items():
            if self._sightings[fault] >= _CONFIRMATIONS:
                lasting[fault].append(key)
        for fault, configurations in lasting.items():
            if configurations != self._reported.get(fault):
                is_policy = fault.cause in POLICY_CAUSES
                kind = "ValidatingAdmissionPolicy" if is_policy else "webhook configuration"
                _log.error(
                    f"a {kind} {fault.message}",
                    cause=fault.cause.value,
                    configurations=configurations,
                    remedy=fault.remedy,
                )
        if self._awaits_repair and not faults:
            _log.info("the webhook configurations work again")
        self._awaits_repair = bool(lasting or (self._awaits_repair and faults))
        self._reported = dict(lasting)
        self._metrics.record_faults({each.cause for each in lasting})


def _sees_every_eviction(webhook: Webhook) -> bool:
    """Whether this is the gate, and no condition of the user could make it skip the dry run."""
    return webhook.name == START_WEBHOOK and not webhook.is_filtered
