"""Options that name the controller's Lease."""

from typing import Annotated, Final

from cli.command_line.model import Option, Options
from cli.command_line.values import KEY
from cluster.connection.kubeconfig import own_namespace
from drain.objects.key import Key

_DEFAULT_NAMESPACE: Final = "kube-system"
_CHART_NAMESPACE: Final = "usher-system"
"""The namespace of the documented Helm installation."""
_NAME: Final = "usher-controller"


class LeaseHolderOptions(Options):
    lease_name: Annotated[str, Option("Name of the controller's Lease.", metavar="NAME")] = _NAME
    lease_namespace: Annotated[
        str | None,
        Option(
            "Namespace of the Lease.  [default: the pod's own, else kube-system]",
            metavar="NAMESPACE",
        ),
    ] = None

    def lease_key(self) -> Key:
        return Key(self.lease_namespace or own_namespace() or _DEFAULT_NAMESPACE, self.lease_name)


class LeaseOptions(Options):
    """The ``--lease`` option of commands that look up the controller's Lease."""

    lease: Annotated[
        Key | None,
        Option(
            "The controller's Lease. If you may not list Leases in all namespaces, the command "
            "tries usher-controller in usher-system and kube-system. In a pod, it first tries "
            "that pod's namespace.  "
            "[default: that of the controller that runs]",
            type=KEY,
        ),
    ] = None

    def leases(self) -> tuple[Key, ...]:
        """Return the one Lease that was named, or else the several default ones."""
        if self.lease is not None:
            return (self.lease,)
        namespaces = dict.fromkeys((own_namespace(), _CHART_NAMESPACE, _DEFAULT_NAMESPACE))
        return tuple(Key(namespace, _NAME) for namespace in namespaces if namespace)
