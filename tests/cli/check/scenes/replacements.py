"""The forecast's verdict on one workload whose pods need replacements."""

from cli.forecast.report.building import build_report
from tools.generate.check_scene import cluster

WEB, DB, OTHER = "shop/Deployment/web", "shop/StatefulSet/db", "other/Deployment/proxy"


def verdict(*objects, nodes=("node-1",), workload=WEB, **changes):
    report = build_report(cluster(*objects, **changes), nodes)
    (found,) = (each for each in report.workloads if f"{each.namespace}/{each.name}" == workload)
    return found.outcome, [each.name for each in report.problems + report.notes]
