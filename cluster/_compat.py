"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "cluster.client:NO_ANSWER": "cluster.transport:NO_ANSWER",
    "cluster.client:Observe": "cluster.transport:Observe",
    "cluster.client:ConfigurationError": "cluster.kubeconfig:ConfigurationError",
}

install(ALIASES)
