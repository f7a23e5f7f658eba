"""Give an audit the settings of its cluster, apart from those that the user has set."""

from typing import Final

from cli.audit.options import AuditOptions
from cli.command_line.installation_options import InstallationOptions
from cli.connection.published_settings import published_settings
from cli.connection.unreadable import skip_and_report
from cli.validation.report.findings import Notice
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, WebhookConfiguration
from cluster.reads import if_permitted
from cluster.resources import VALIDATING_CONFIGURATIONS

_MODES: Final = {"enforce", "enforce_in"}
_FALLBACK: Final = "the audit assumes the chart's defaults, apart from your flags and --config"


async def with_cluster_settings(
    cluster: Cluster, options: AuditOptions
) -> tuple[AuditOptions, Notice | None]:
    """Also return why the settings are unknown, if they are. Raises ClusterFailure."""
    denials: list[Forbidden] = []
    read = cluster.list(
        VALIDATING_CONFIGURATIONS, WebhookConfiguration, on_unreadable=skip_and_report
    )
    configurations = await if_permitted(read, denials) or ()
    if published := published_settings(configurations):
        return _override(published, options), None
    if denials:
        cause = f"no permission to {denials[0].permission}"
    elif any(hook.belongs_to_usher for each in configurations for hook in each.webhooks):
        cause = f"the annotation {ADMISSION_SETTINGS} is missing, invalid or there twice"
    else:
        return options, Notice(f"Usher's webhook is not registered, so {_FALLBACK}")
    message = f"cannot read the cluster's settings ({cause}), so {_FALLBACK}"
    lacks_settings = bool(options.policy().installation.assumed)
    return options, Notice(message, is_warning=lacks_settings)


def _override(published: InstallationOptions, options: AuditOptions) -> AuditOptions:
    """A given key replaces the cluster's. ``--enforce`` replaces only the guards that it names."""
    names = published.model_fields_set - options.model_fields_set
    if options.guards == "off":
        return options.model_copy(update={key: getattr(published, key) for key in names - _MODES})
    inherited = {key: getattr(published, key) for key in names}
    return options.model_copy(update=inherited | {"enforce": published.enforce + options.enforce})
