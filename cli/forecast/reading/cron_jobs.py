"""Find the CronJobs whose pods Usher would deny. Between two runs, no pod shows that."""

from dataclasses import replace

from cli.connection.published_settings import published_settings
from cli.connection.unreadable import skip_and_report
from cli.forecast.objects.cron_jobs import CRON_JOBS, CronJob
from cli.forecast.preflight.denials import (
    ONLY_RULES,
    has_responders,
    valid_policies,
    webhooks_that_may_deny,
    with_lookups,
)
from cli.forecast.state import ClusterState
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.installation.registration.webhooks import POD_WEBHOOK, WebhookConfiguration
from cluster.reads import if_permitted
from cluster.resources import VALIDATING_CONFIGURATIONS
from rules.admission.prediction import NewPod, predict_denial


async def with_cron_jobs(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> ClusterState:
    """Add the denied and the unchecked CronJobs. Add missing permissions to ``denials``."""
    candidates = await _list_candidates(cluster, state, denials)
    if not candidates:
        return state
    read = cluster.list(
        VALIDATING_CONFIGURATIONS, WebhookConfiguration, on_unreadable=skip_and_report
    )
    published = published_settings(await if_permitted(read, denials) or ())
    policy = published.policy() if published else ONLY_RULES
    denied, unchecked = {}, []
    for subject, new in candidates.items():
        if denial := predict_denial(new, policy, state.context.now):
            denied[subject] = denial
        elif published is None and has_responders(new):
            unchecked.append(subject)
    return replace(state, denied_cron_jobs=denied, unchecked_cron_jobs=unchecked)


async def _list_candidates(
    cluster: Cluster, state: ClusterState, denials: list[Forbidden]
) -> dict[str, NewPod]:
    """Return the next pods that some settings deny, by their CronJob."""
    webhooks = [each for each in state.webhooks or () if each.name == POD_WEBHOOK]
    if not webhooks:
        return {}
    read = cluster.list(CRON_JOBS, CronJob, state.namespace, on_unreadable=skip_and_report)
    policies, found = valid_policies(state.context), {}
    for each in await if_permitted(read, denials) or ():
        new = with_lookups(each.next_pod(), each.metadata.namespace, policies, state.context)
        if webhooks_that_may_deny(new, webhooks, state.context):
            found[each.subject] = new
    return found
