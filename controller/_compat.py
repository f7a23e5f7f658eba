"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "controller.eviction.planning.measurements:Turn": (
        "controller.eviction.planning.measurements:FinishedTurn"
    ),
    "controller.gate.planning:UNCORDONED_PATIENCE": "controller.gate.planning:MIN_PATIENCE",
    "controller.gate.reconciler:ASKED_ONCE": "rules.facts:EVICT_ONLY_ANNOTATION",
    "controller.metrics:MAX_OLDEST": "controller.state_metrics:MAX_OLDEST",
    "controller.metrics:StateCollector": "controller.state_metrics:StateCollector",
    "controller.surge.plan:Turn": "controller.surge.model:RequestedPod",
    "controller.surge.plan:Autoscaler": "controller.surge.model:Autoscaler",
    "controller.node_health.planning.plan:Turn": "controller.node_health.planning.plan:NodeBatch",
}

install(ALIASES)
