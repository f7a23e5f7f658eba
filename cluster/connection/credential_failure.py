"""The failure of a request whose credentials cannot be renewed."""

from cluster.failures import Unreachable


class CredentialsUnavailable(Unreachable):
    """The credentials were rejected, and new ones cannot be loaded, as when a plugin fails."""

    @property
    def metric_label(self) -> str:
        return Unreachable.__name__
