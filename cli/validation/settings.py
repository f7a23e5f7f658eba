"""The settings of ``usher validate``."""

from collections.abc import Iterator
from typing import Annotated, Final, Literal

import click

from cli.command_line.installation_options import InstallationOptions
from cli.command_line.model import Option
from cli.command_line.options import PATH
from cli.command_line.policy_options import GuardOptions, Mutations
from cli.command_line.values import Now
from cli.manifests.sources import STANDARD_INPUT
from cli.validation.objects.patching import PatchType
from cli.validation.objects.rbac.options import RbacOptions
from cli.validation.report.output.destinations import ReportOptions
from rules.model.request import Operation
from rules.mutate import MUTATIONS

_OPERATIONS: Final = (Operation.CREATE, Operation.UPDATE, Operation.DELETE)


class ValidateOptions(RbacOptions, GuardOptions, InstallationOptions, ReportOptions):
    files: tuple[str, ...] = ()
    filename: Annotated[
        tuple[str, ...], Option("More input, as in kubectl.", "-f", type=PATH, metavar="FILE|DIR|-")
    ] = ()
    recursive: Annotated[
        bool, Option("Accepted as in kubectl. Directories are always read recursively.", "-R")
    ] = False
    exclude: Annotated[
        tuple[str, ...],
        Option(
            "Skip files and directories by name ('legacy', '*.json') or by the end of their path "
            "('team/*/old'). May be repeated.",
            metavar="GLOB",
        ),
    ] = ()
    changed: Annotated[
        bool,
        Option(
            "The files are the changed ones, as in a Git hook. Treat them as 'usher validate .' "
            "would, so that a template among them is no error, and skip the deleted ones."
        ),
    ] = False
    old: Annotated[
        str | None,
        Option(
            "The stored objects. A manifest with the same kind, namespace and name is validated "
            "as an update, and a kustomization is compared with the build of the same directory. "
            "A violation in the change of a status is only a warning, except with --stored.",
            type=PATH,
            metavar="FILE|DIR",
        ),
    ] = None
    operation: Annotated[
        Operation | None,
        Option(
            "Validate every object as this operation.  "
            "[default: UPDATE for objects in --old, else CREATE]",
            type=click.Choice(_OPERATIONS, case_sensitive=False),
            metavar="CREATE|UPDATE|DELETE",
        ),
    ] = None
    subresource: Annotated[
        Literal["status"] | None,
        Option("Validate writes to the status instead of the spec. Requires --old."),
    ] = None
    patch: Annotated[
        PatchType | None,
        Option("Treat the input as patches to --old: server-side apply, merge or JSON patch."),
    ] = None
    field_manager: Annotated[
        str,
        Option(
            "The field manager for --patch apply. Fields that it applied before and now omits are "
            "removed, if --old includes managedFields.",
            metavar="NAME",
        ),
    ] = "kubectl"
    stored: Annotated[
        bool,
        Option(
            "Validate objects as stored, so that a violation in their status is an error. With "
            "--old, also validate the change of the status, with its guards."
        ),
    ] = False
    user: Annotated[
        str | None,
        Option(
            "The user who writes. Without it, identity guards are skipped.", "--as", metavar="USER"
        ),
    ] = None
    groups: Annotated[
        tuple[str, ...],
        Option(
            "A group of that user. system:authenticated and a service account's groups are "
            "implied. May be repeated.",
            "--as-group",
            metavar="GROUP",
        ),
    ] = ()
    now: Now = None
    mode: Annotated[
        Literal["crd", "native", "auto"],
        Option(
            "Where the cluster reads a pod's responders: the annotation (crd) or the field "
            "(native). A pod that uses only the other one is an error. With auto, the report "
            "names the objects that need native mode."
        ),
    ] = "auto"
    strict: Annotated[
        bool, Option("Make unknown fields and annotations errors. In a policy, they always are.")
    ] = True
    fail_on_unchecked: Annotated[
        bool, Option("Exit with 1 if a file mentions Usher's API where it could not be judged.")
    ] = True
    allow_unchecked: Annotated[
        tuple[str, ...],
        Option(
            "Accept the unchecked mentions in these files, and still judge the rest of them. "
            "A pattern as for --exclude, or '-' for standard input. May be repeated.",
            metavar="PATTERN",
        ),
    ] = ()
    mutations: Mutations = tuple(MUTATIONS)
    rules_url: Annotated[
        str,
        Option(
            "The URL of your copy of docs/rules.md, for links in SARIF.",
            metavar="URL",
            show_default=False,
        ),
    ] = ""

    @property
    def paths(self) -> tuple[str, ...]:
        return (*self.files, *self.filename)

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if not self.paths:
            yield "name a FILE or a DIR, or '-' for standard input"
        if [self.old, *self.rbac, *set(self.paths)].count(STANDARD_INPUT) > 1:
            yield "standard input ('-') can be read only once"
        if self.stored and (self.subresource or self.operation == Operation.DELETE):
            yield "--stored cannot be combined with --subresource or --operation DELETE"
        if self.old is None:
            updates = {
                "--subresource": self.subresource,
                "--patch": self.patch,
                "--operation UPDATE": self.operation == Operation.UPDATE,
            }
            yield from (f"{flag} requires --old FILE" for flag, given in updates.items() if given)
        elif self.operation in (Operation.CREATE, Operation.DELETE):
            yield f"--operation {self.operation} cannot be combined with --old"
        if self.user == "":
            yield "--as needs a name; is a variable empty?"
        elif self.user is None:
            details = {"--as-group": self.groups, "--rbac": self.rbac}
            yield from (f"{flag} requires --as USER" for flag, given in details.items() if given)
