"""Read Usher's webhook configurations, and what its certificate agent was told to manage."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Final

from cli.connection.unreadable import skip_and_report
from cli.forecast.prediction.coverage import is_covered
from cli.forecast.state import ClusterState, is_part_of_usher
from cluster.failures import Forbidden
from cluster.installation.patch_limits import MissingPolicy, find_missing_policies
from cluster.installation.registration.client import RegistrationClient, read_outage_policies
from cluster.installation.registration.faults import Registration, find_faults
from cluster.installation.registration.policy_faults import (
    Gate,
    find_policy_faults,
    has_excess,
    is_managed_by_aks,
)
from cluster.installation.registration.probe import GateAnswer
from cluster.installation.registration.webhooks import ConfigurationKey, Webhook, find_installations
from cluster.reads import if_permitted
from cluster.resources import DEPLOYMENTS, MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS
from drain.objects.workload import Workload

_FLAGS: Final = {"--validating": VALIDATING_CONFIGURATIONS, "--mutating": MUTATING_CONFIGURATIONS}


async def with_registration(
    client: RegistrationClient,
    state: ClusterState,
    configurations: Mapping[ConfigurationKey, Sequence[Webhook]],
    denials: list[Forbidden],
) -> ClusterState:
    """Add the faults of Usher's webhook configurations and admission policies."""
    registration = await _read_registration(client, configurations, state, denials)
    installations = find_installations(configurations)
    missing: list[MissingPolicy] = []
    for name in installations:
        missing += await if_permitted(find_missing_policies(client, name), denials) or ()
    policies = await if_permitted(read_outage_policies(client, installations), denials)
    state = replace(
        state,
        registration_faults=dict(find_faults(registration)),
        missing_policies=missing,
        outage_policies=policies or None,
    )
    return with_policy_faults(state, is_rolling_out=registration.is_rolling_out)


def with_policy_faults(state: ClusterState, *, is_rolling_out: bool = False) -> ClusterState:
    """Add the faults in the reported namespaces, and drop an answer that they may have caused."""
    policies, labels = state.outage_policies or (), state.context.namespace_labels
    gate = Gate(state.webhooks or (), state.gate, is_rolling_out)
    compared = {
        name: each
        for name, each in labels.items()
        if state.is_reported(name) and (not is_managed_by_aks(each) or is_covered(name, state))
    }
    state = replace(state, policy_faults=find_policy_faults(policies, gate, compared))
    probed = state.probed_namespace
    may_be_skipped = probed in labels and has_excess(
        find_policy_faults(policies, gate, {probed: labels[probed]})
    )
    has_symptom = state.gate.has_failed or state.gate.has_wrong_secret
    if may_be_skipped and has_symptom and not state.registration_faults:
        return replace(state, gate=GateAnswer())
    return state


async def _read_registration(
    client: RegistrationClient,
    configurations: Mapping[ConfigurationKey, Sequence[Webhook]],
    state: ClusterState,
    denials: list[Forbidden],
) -> Registration:
    """Look for the agent in the controller's namespace, and in those that the webhooks call."""
    ours = {
        key: webhooks
        for key, webhooks in configurations.items()
        if any(each.belongs_to_usher for each in webhooks)
    }
    called = Registration(ours).called_services
    deployments: list[Workload] = []
    for namespace in sorted({state.own_namespace, *(each.namespace for each in called)} - {""}):
        read = client.list(DEPLOYMENTS, Workload, namespace, on_unreadable=skip_and_report)
        deployments += await if_permitted(read, denials) or ()
    flags = list(_agent_flags(deployments))
    managed = list(
        dict.fromkeys(
            ConfigurationKey(_FLAGS[flag], name) for flag, name in flags if flag in _FLAGS
        )
    )
    ours |= {key: configurations[key] for key in managed if key in configurations}
    services = {
        key: service
        for key in called
        if (service := await if_permitted(client.read_service(key), denials))
    }
    return Registration(
        ours,
        managed,
        tuple(_host_names(flags)),
        services,
        namespaces=state.context.namespace_labels,
        is_rolling_out=any(is_part_of_usher(d.metadata) and d.has_old_pods for d in deployments),
    )


def _agent_flags(deployments: Iterable[Workload]) -> Iterator[tuple[str, str]]:
    """Yield the flags of each ``usher certs agent``, as ``--flag=value`` or ``--flag value``."""
    for deployment in deployments:
        pod = deployment.spec.template.spec
        for container in (*pod.get("initContainers", ()), *pod["containers"]):
            words = [*container.get("command", ()), *container.get("args", ())]
            if ("certs", "agent") not in pairwise(words):
                continue
            for word, following in pairwise([*words, ""]):
                flag, equals, value = word.partition("=")
                value = value if equals else following
                if "$(" not in value:  # only the kubelet knows a variable's value
                    yield flag, value


def _host_names(flags: Iterable[tuple[str, str]]) -> Iterator[str]:
    for flag, value in flags:
        if flag == "--name":
            yield value
        elif flag == "--service":
            namespace, _, name = value.partition("/")
            yield f"{name}.{namespace}.svc"
