"""Read Usher's webhook configurations, and what its certificate agent was told to manage."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any, Final

from cli.connection.unreadable import list_readable
from cluster.failures import Forbidden
from cluster.installation.patch_limits import MissingPolicy, find_missing_policies
from cluster.installation.registration.client import RegistrationClient
from cluster.installation.registration.faults import Registration
from cluster.installation.registration.webhooks import ConfigurationKey, Webhook
from cluster.reads import if_permitted
from cluster.resources import DEPLOYMENTS, MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS
from rules.model.api import ApiType

_FLAGS: Final = {"--validating": VALIDATING_CONFIGURATIONS, "--mutating": MUTATING_CONFIGURATIONS}
_MAIN_WEBHOOK: Final = "validate.usher.dev"
"""The name of its configuration starts the names of all objects of the chart."""


class _Deployment(ApiType):
    spec: dict[str, Any] = {}


async def read_registration(
    client: RegistrationClient,
    configurations: Mapping[ConfigurationKey, Sequence[Webhook]],
    own_namespace: str,
    denials: list[Forbidden],
) -> Registration:
    """Look for the agent in ``own_namespace``, and in the namespaces that the webhooks call."""
    ours = {
        key: webhooks
        for key, webhooks in configurations.items()
        if any(each.belongs_to_usher for each in webhooks)
    }
    called = Registration(ours).called_services
    flags: list[tuple[str, str]] = []
    for namespace in sorted({own_namespace, *(each.namespace for each in called)} - {""}):
        read = list_readable(client, DEPLOYMENTS, _Deployment, namespace)
        flags += _agent_flags(await if_permitted(read, denials) or ())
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
    return Registration(ours, managed, tuple(_host_names(flags)), services)


async def read_missing_policies(
    client: RegistrationClient,
    configurations: Mapping[ConfigurationKey, Sequence[Webhook]],
    denials: list[Forbidden],
) -> list[MissingPolicy]:
    missing: list[MissingPolicy] = []
    for key, webhooks in configurations.items():
        if any(each.name == _MAIN_WEBHOOK for each in webhooks):
            missing += await if_permitted(find_missing_policies(client, key.name), denials) or ()
    return missing


def _agent_flags(deployments: Iterable[_Deployment]) -> Iterator[tuple[str, str]]:
    """Yield the flags of each ``usher certs agent``, as ``--flag=value`` or ``--flag value``."""
    for deployment in deployments:
        pod = deployment.spec["template"]["spec"]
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
