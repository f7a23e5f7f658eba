"""Read a cluster for ``usher check``, with a fixed number of lists and dry runs."""

from collections.abc import Awaitable, Iterable, Sequence
from dataclasses import replace

import click

from cli.command_line.namespace_names import describe_missing_namespace
from cli.connection.controller_settings import ControllerSettings
from cli.connection.leadership import Leadership
from cli.connection.namespaces import confirm_namespace
from cli.connection.running_controller.choice import FoundLeases
from cli.connection.running_controller.search import search_leases
from cli.connection.unreadable import collect_unreadable, skip_and_report
from cli.connection.upstream import why_upstream_is_unknown
from cli.forecast.objects.hold_storage import SCHEMA_PATH, is_schema_outdated
from cli.forecast.objects.pod_fields import decode_pod
from cli.forecast.prediction.replicas import (
    ROLLOUTS,
    Rollout,
    active_revisions,
    has_release_in_progress,
)
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.predicted_protection import keeps_available
from cli.forecast.preflight.results import responders_that_reported
from cli.forecast.reading.cron_jobs import with_cron_jobs
from cli.forecast.reading.grants import with_ending_grants
from cli.forecast.reading.lost_surges import with_lost_surges
from cli.forecast.reading.preflight import (
    holds_by_pod_uid,
    list_holds,
    list_policies,
)
from cli.forecast.reading.registration import with_registration
from cli.forecast.reading.replacements import with_denied_replacements
from cli.forecast.reading.scheduling import list_widely
from cli.forecast.reading.surroundings import with_quotas, with_surroundings
from cli.forecast.state import ClusterState
from cli.terminal.exits import InputError
from cluster.connection.transport import HttpRequest
from cluster.drain.hold.store import HOLDS
from cluster.failures import Forbidden, NotFound, ServerFailure
from cluster.installation.registration.client import RegistrationClient, list_namespace_labels
from cluster.installation.registration.probe import GateAnswer
from cluster.installation.registration.webhooks import (
    KINDS,
    ConfigurationKey,
    Webhook,
    WebhookConfiguration,
)
from cluster.reads import if_permitted
from cluster.resources import DISRUPTION_BUDGETS, EVICTION_REQUESTS, EVICTIONS, PODS
from cluster.responses.decoding import RequestAttributes
from controller.eviction.planning.deadline import deadline_failure_time
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from rules.model.api import Eviction, EvictionRequest
from rules.model.decode import decode
from rules.rule_parts.mutation import ApiMode

type _Configurations = dict[ConfigurationKey, WebhookConfiguration]


class CheckClient(RegistrationClient):
    """Reads what it may, and collects the permissions that it lacks."""

    async def read_state(self, namespace: str, leases: Sequence[Key]) -> ClusterState:
        """Read ``namespace``, or all if it is empty. Raises ClusterFailure or InputError."""
        with collect_unreadable() as unreadable:
            state = await self._read_state(namespace, leases)
        return replace(state, unreadable=tuple(dict.fromkeys(unreadable)))

    async def _read_state(self, namespace: str, leases: Sequence[Key]) -> ClusterState:
        denials: list[Forbidden] = []
        minor: list[Forbidden] = []

        async def attempt[T](read: Awaitable[T]) -> T | None:
            return await if_permitted(read, denials)

        labels = await attempt(list_namespace_labels(self))
        if labels is None:
            await confirm_namespace(self, namespace)
        elif namespace and namespace not in labels:
            raise InputError(describe_missing_namespace(namespace))
        is_served = await self.serves(EVICTIONS)
        evictions = is_native = None
        if is_served:
            evictions = await attempt(list_widely(self, EVICTIONS, Eviction, namespace, minor))
            is_native = await attempt(self.is_built_in(EVICTIONS, namespace or "default"))
        found_leases = await attempt(search_leases(self, leases))
        leadership = _choose_leadership(found_leases) if found_leases else None
        budgets = await attempt(
            self.list(DISRUPTION_BUDGETS, Pdb, namespace, on_unreadable=skip_and_report)
        )
        policies = await list_policies(self, namespace, denials)
        context = PreflightContext(
            self.time.now(),
            budgets=budgets or (),
            mode={True: ApiMode.NATIVE, False: ApiMode.CRD, None: ApiMode.AUTO}[is_native],
            heard=None if evictions is None else responders_that_reported(evictions),
            namespace_labels=labels or {},
            settings=leadership.settings if leadership else ControllerSettings(),
        )
        holds = await attempt(list_holds(self, namespace))
        configurations = await attempt(self._list_configurations())
        other_pods: list[Forbidden] = []
        pods = await attempt(list_widely(self, PODS, decode_pod, namespace, other_pods))
        context = replace(context, holds=holds_by_pod_uid(holds or (), pods or ()))
        state = ClusterState(
            policies.add_to(context),
            pods=pods or (),
            room_doubt=other_pods[0].permission if other_pods else "",
            webhooks=None if configurations is None else _active_webhooks(configurations),
            leadership=leadership,
            held_leases=found_leases.held_leases if found_leases else (),
            is_api_served=is_served,
            namespace=namespace,
            upstream_doubt=await why_upstream_is_unknown(self, leadership, namespace),
            empty_fields={each.policy.metadata.uid: each.empty_fields for each in policies.stored},
            are_protections_known=policies.is_complete and None not in (labels, budgets),
        )
        gated = state.probed_namespace
        answer = await attempt(self.probe_gate(gated)) if gated else None
        missing = {denied.permission: denied.resource for denied in denials}
        state = replace(state, gate=answer or GateAnswer(), missing_permissions=missing)
        return await self._with_details(state, evictions or (), configurations, minor)

    async def _with_details(
        self,
        state: ClusterState,
        evictions: Iterable[Eviction],
        configurations: _Configurations | None,
        denials: list[Forbidden],
    ) -> ClusterState:
        """Add what only refines the report, so that a missing permission is only a note."""
        if configurations is not None:
            webhooks = {key: each.active_webhooks for key, each in configurations.items()}
            state = await with_registration(self, state, webhooks, denials)
        state = await with_surroundings(self, state, denials)
        state = await with_lost_surges(self, state, denials)
        state = await with_quotas(self, state, denials)
        state = await self._with_releases(state, denials)
        state = await self._with_replacements(state, denials)
        state = await with_cron_jobs(self, state, denials)
        if configurations is not None:
            state = await with_ending_grants(self, state, configurations.values(), denials)
        if any(map(deadline_failure_time, evictions)):
            read = self.list(
                EVICTION_REQUESTS, EvictionRequest, state.namespace, on_unreadable=skip_and_report
            )
            state = replace(state, requests=await if_permitted(read, denials) or ())
        unreported = (each for each in denials if each.permission not in state.missing_permissions)
        state = replace(state, unchecked={each.permission: each.resource for each in unreported})
        return await self._with_hold_schema(state)

    async def _with_replacements(
        self, state: ClusterState, denials: list[Forbidden]
    ) -> ClusterState:
        """Add the replacements that Usher's own pod webhook would deny."""
        own = (pod for pod in state.pods if state.is_reported(pod.metadata.namespace))
        context = await with_denied_replacements(self, state.context, own, denials, state.templates)
        return replace(state, context=context)

    async def _with_releases(self, state: ClusterState, denials: list[Forbidden]) -> ClusterState:
        """Add what tells the active pods of a blue-green release from its previews."""
        own = (pod for pod in state.pods if state.is_reported(pod.metadata.namespace))
        if not has_release_in_progress(own):
            return state
        read = self.list(ROLLOUTS, Rollout, state.namespace, on_unreadable=skip_and_report)
        try:
            rollouts = await if_permitted(read, denials)
        except NotFound:
            return state
        return replace(state, active_revisions=active_revisions(rollouts or ()))

    async def _with_hold_schema(self, state: ClusterState) -> ClusterState:
        """Add whether the CRD has the fields of ``keepAvailable``, if a policy needs them."""
        if not any(map(keeps_available, state.context.policies or ())):
            return state
        request = HttpRequest("GET", RequestAttributes("get", HOLDS), SCHEMA_PATH)
        try:
            is_outdated = is_schema_outdated(decode(dict, await self.response_body(request)))
        except Forbidden:
            return replace(state, unchecked={**state.unchecked, f"get {SCHEMA_PATH}": ""})
        except NotFound, ServerFailure:  # the schema is not published yet
            return state
        return replace(state, hold_storage=state.hold_storage._replace(is_outdated=is_outdated))

    async def _list_configurations(self) -> _Configurations:
        return {
            ConfigurationKey(resource, each.metadata.name): each
            for resource in KINDS
            for each in await self.list(
                resource, WebhookConfiguration, on_unreadable=skip_and_report
            )
        }


def _active_webhooks(configurations: _Configurations) -> list[Webhook]:
    return [webhook for each in configurations.values() for webhook in each.active_webhooks]


def _choose_leadership(found: FoundLeases) -> Leadership:
    try:
        leadership = found.choose()
    except InputError:
        registered = (key for key in found.registered if key.namespace)
        return Leadership(found.named or next(registered, found.expected[0]))
    for doubt in found.doubts():
        click.echo(f"Unknown: {doubt}", err=True)
    return leadership
