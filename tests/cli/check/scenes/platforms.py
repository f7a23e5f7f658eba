"""A node of a managed platform, and the findings for its drain."""

from datetime import timedelta

from cli.connection.leadership import read_leader_status
from cli.forecast.report.building import build_report
from drain.objects.node import Node
from rules.model.decode import decode_model
from tools.generate.check_scene import cluster
from tools.generate.status_scene import LEASE, NOW, lease

CRITICAL = {"priorityClassName": "system-cluster-critical"}
EKS = {"labels": {"eks.amazonaws.com/nodegroup": "a"}}
GKE = {"labels": {"cloud.google.com/gke-nodepool": "a"}}
KARPENTER = {"labels": {"karpenter.sh/nodepool": "a"}}


def node(name="node-1", os_image="Debian GNU/Linux 13 (trixie)", **metadata):
    status = {"nodeInfo": {"osImage": os_image}}
    return decode_model(Node, {"metadata": {"name": name, **metadata}, "status": status})


def report(platform, *objects, limit=None, wait_limit="24h"):
    leadership = read_leader_status(LEASE, lease(**{"usher.dev/wait-limit": wait_limit}), NOW)
    state = cluster(node(**platform), node("spare"), *objects, leadership=leadership)
    found = build_report(state, limit=limit and timedelta(seconds=limit))
    # test_outage_policies.py has this note, which every policy causes on Talos.
    return found._replace(notes=tuple(n for n in found.notes if n.name != "denial-stops-node"))


def findings(*arguments, **options):
    """Return the findings that depend on the platform."""
    found, on_any_platform = report(*arguments, **options), ("daemon-set-pod", "preventable-outage")
    return [each for each in (*found.problems, *found.notes) if each.name not in on_any_platform]
