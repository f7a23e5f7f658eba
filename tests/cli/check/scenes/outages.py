"""A pool of two nodes and a spare one, and the remedies for the outages of its drain."""

from dataclasses import replace

from msgspec import structs

from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from tools.generate.check_scene import node, pod

WEB, DB, DNS = "shop/Deployment/web", "shop/StatefulSet/db", "kube-system/Deployment/dns"
KEEP = {"atMost": "10m", "keepAvailable": True}
NODES = (node("node-1"), node("node-2"), node("node-3"))
POOL = ("node-1", "node-2")


def pair(workload, second="node-2"):
    return pod(workload, 0), pod(workload, 1, node=second)


def unready(ready):
    return structs.replace(ready, status=structs.replace(ready.status, conditions=()))


def remedies(state, nodes=POOL):
    return [each["remedy"] for each in report_json(build_report(state, nodes))["outages"]]


def with_settings(state, has_surge=None, **changes):
    settings = state.context.settings._replace(**changes)
    if has_surge is not None:
        settings = settings._replace(installation=replace(settings.installation, surge=has_surge))
    return replace(state, context=replace(state.context, settings=settings))
