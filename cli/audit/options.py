"""The settings of ``usher audit``."""

from collections.abc import Iterator
from typing import Annotated

from cli.command_line.common_labels import CommonLabelsOptions
from cli.command_line.installation_options import InstallationOptions
from cli.command_line.model import Option
from cli.command_line.policy_options import GuardOptions
from cli.command_line.values import Now
from cli.connection.clients import ClusterOptions
from cli.validation.report.output.destinations import ReportOptions


class AuditOptions(
    ClusterOptions, GuardOptions, InstallationOptions, ReportOptions, CommonLabelsOptions
):
    files: tuple[str, ...] = ()
    namespace: Annotated[
        str | None, Option("Audit only this namespace.  [default: all]", "-n", metavar="NAMESPACE")
    ] = None
    report: Annotated[
        bool, Option("Also store the findings in the cluster, as one PolicyReport per namespace.")
    ] = False
    now: Now = None

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if self.files and self.report:
            yield "--report writes to the audited cluster: leave out FILE"
