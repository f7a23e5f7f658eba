"""The JSON output of ``usher nodes``, described in docs/file-formats.md#usher-nodes."""

import json
from typing import Any

from cli.nodes.forecast import NodeForecast
from controller.add_ons.node_health.planning.simulation import SimulatedEviction
from controller.add_ons.node_health.planning.zones import Zone, ZoneStatus
from rules.text.times import format_time


def render(outlook: NodeForecast) -> str:
    plan, token_buckets = outlook.plan, outlook.token_buckets
    next_nodes = {turn.node.zone: turn.node.name for turn in plan.turns}
    document = {
        "now": format_time(outlook.now),
        "until": format_time(outlook.simulation.end),
        "isDown": plan.status.is_down,
        "isPaused": outlook.is_paused,
        "podsKnown": outlook.knows_pods,
        "zones": [
            {
                **_zone_json(zone),
                **_zone_status_json(status),
                "budget": round(token_buckets[zone], 4) if token_buckets is not None else None,
                "next": next_nodes.get(zone),
                "waiting": [
                    {"node": item.node, "since": format_time(item.since)}
                    for item in plan.queues[zone]
                ],
            }
            for zone, status in plan.status.zones.items()
        ],
        "refusedByBudgets": None
        if outlook.refusals is None
        else [
            {**each.pod._asdict(), "node": each.node, "budget": each.budget, "reason": each.reason}
            for each in outlook.refusals
        ],
        "zoneChanges": [
            {
                "time": format_time(change.time),
                **_zone_json(change.zone),
                **_zone_status_json(change.status),
            }
            for change in outlook.simulation.zone_changes
        ],
        "evictions": [_eviction_json(item) for item in outlook.simulation.departures],
        "withdrawals": [_eviction_json(item) for item in outlook.simulation.withdrawals],
    }
    return json.dumps(document, indent=2)


def _zone_json(zone: Zone) -> dict[str, Any]:
    return {"region": zone.region, "zone": zone.name}


def _zone_status_json(status: ZoneStatus) -> dict[str, Any]:
    return {
        "state": str(status.state),
        "nodes": status.nodes,
        "unhealthyNodes": status.unhealthy,
        "unhealthyFraction": round(status.unhealthy_fraction, 4),
        "evictionRate": status.rate,
    }


def _eviction_json(item: SimulatedEviction) -> dict[str, Any]:
    return {
        "time": format_time(item.time),
        **_zone_json(item.zone),
        "node": item.node,
        "pods": item.pods,
    }
