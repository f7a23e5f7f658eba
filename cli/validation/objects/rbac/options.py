"""Options for evaluating permissions offline."""

from typing import Annotated, Final

from cli.command_line.model import Option, Options
from cli.command_line.options import PATH

DEFAULT_NAMESPACE: Final = "default"


class RbacOptions(Options):
    rbac: Annotated[
        tuple[str, ...],
        Option(
            "All Roles, ClusterRoles and bindings, for the guards that check permissions. "
            "Other kinds are ignored. May be repeated.",
            type=PATH,
            metavar="FILE|DIR|-",
        ),
    ] = ()
    namespace: Annotated[
        str, Option("The namespace of objects that do not specify one.", "-n", metavar="NAMESPACE")
    ] = DEFAULT_NAMESPACE
