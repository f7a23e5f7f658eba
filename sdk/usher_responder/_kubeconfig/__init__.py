"""Loads kubeconfigs as client-go does, for the SDK and for Usher's own client."""

from typing import Any

type Settings = dict[str, Any]
"""The fields of a kubeconfig's cluster, user or context that are set."""


class KubeconfigError(Exception):
    """A kubeconfig is unusable. The message names the cause, and quotes no credential.

    Each argument is one line of the message.
    """

    def __str__(self) -> str:
        return "\n".join(self.args)
