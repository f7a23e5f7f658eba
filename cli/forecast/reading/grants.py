"""Find the workloads that need a grant which expires soon, or has expired."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import datetime

from cli.connection.published_settings import published_settings
from cli.connection.unreadable import skip_and_report
from cli.forecast.objects.cron_jobs import CRON_JOBS, CronJob
from cli.forecast.prediction.pods import subject_of
from cli.forecast.preflight.denials import valid_policies, webhooks_that_may_deny, with_lookups
from cli.forecast.state import ClusterState
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.installation.registration.webhooks import POD_WEBHOOK, WebhookConfiguration
from cluster.reads import if_permitted
from rules.admission.prediction import NewPod, with_policy_responders
from rules.evaluate import EnforcementPolicy, evaluate
from rules.guards.allowed_responders import EndingGrant
from rules.model.api import Pod
from rules.model.request import Operation, Request
from rules.rule import Enforcement


async def with_ending_grants(
    cluster: Cluster,
    state: ClusterState,
    configurations: Iterable[WebhookConfiguration],
    denials: list[Forbidden],
) -> ClusterState:
    """This makes no request unless a grant is ending. Add missing permissions to ``denials``."""
    published, context = published_settings(configurations), state.context
    policy = published.policy() if published else EnforcementPolicy()
    namespaces = policy.responder_grants.ending_namespaces(context.now)
    if not namespaces:
        return state
    read = cluster.list(CRON_JOBS, CronJob, state.namespace, on_unreadable=skip_and_report)
    cron_jobs = await if_permitted(read, denials) or ()
    webhooks = [each for each in state.webhooks or () if each.name == POD_WEBHOOK]
    policies, found = valid_policies(context), {}
    for subject, pod in _next_pods(state, cron_jobs):
        namespace = pod.metadata.namespace
        if subject in found or namespace not in namespaces or not state.is_reported(namespace):
            continue
        new = with_lookups(pod, namespace, policies, context)
        is_judged = webhooks_that_may_deny(new, webhooks, context)
        if is_judged and (warnings := _grant_warnings(new, policy, context.now)):
            found[subject] = warnings
    return replace(state, ending_grants=found)


def _next_pods(state: ClusterState, cron_jobs: Iterable[CronJob]) -> Iterator[tuple[str, Pod]]:
    for pod in state.pods:
        if pod.is_active:
            yield subject_of(pod), state.templates.replacement_of(pod).pod
    for each in cron_jobs:
        yield each.subject, each.next_pod()


def _grant_warnings(new: NewPod, policy: EnforcementPolicy, now: datetime) -> list[EndingGrant]:
    pod = with_policy_responders(new)[0] if policy.installation.pod_policies else new.pod
    namespace = pod.metadata.namespace
    request = Request(Operation.CREATE, now, pod, namespace=namespace, has_controller=True)
    warned = evaluate(request, policy, new.facts).violations_by_enforcement(Enforcement.WARN)
    return [each.error for each in warned if isinstance(each.error, EndingGrant)]
