"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "cluster.client:NO_ANSWER": "cluster.transport:NO_ANSWER",
    "cluster.client:Observe": "cluster.transport:Observe",
    "cluster.client:ConfigurationError": "cluster.kubeconfig:ConfigurationError",
    "cluster.leader_election:BUDGETS": "cluster.controller_lease:BUDGETS",
    "cluster.leader_election:STEADY_SINCE": "cluster.controller_lease:STEADY_SINCE",
    "cluster.leader_election:PAUSED": "cluster.controller_lease:PAUSED",
    "cluster.leader_election:PAUSED_TIME": "cluster.controller_lease:PAUSED_TIME",
    "cluster.leader_election:annotated": "cluster.controller_lease:annotated",
    "cluster.leader_election:annotation": "cluster.controller_lease:annotation",
    "cluster.leader_election:instant_of": "cluster.controller_lease:instant_of",
    "cluster.leader_election:Pause": "cluster.controller_lease:Pause",
    "cluster.leader_election:pause_of": "cluster.controller_lease:pause_of",
    "cluster.leader_election:Lead": "cluster.controller_lease:Lead",
    "cluster.leader_election:Alone": "cluster.controller_lease:Alone",
    "cluster.leader_election:Elector": "cluster.controller_lease:Elector",
    "cluster.controller_lease:Lead.subject": "reference",
    "cluster.controller_lease:Alone.subject": "reference",
    "cluster.controller_lease:Elector.subject": "reference",
}

install(ALIASES)
