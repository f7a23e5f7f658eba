"""The drain of a large node, whose pods need room on other nodes."""

from cli.forecast.report.building import build_report
from tests.builders.forecast_objects import sized
from tools.generate.check_scene import cluster

WEB, API, OTHER = (f"shop/Deployment/{name}" for name in ("web", "api", "other"))
GPU, DISK, PAGES = "acme.io/gpu", "ephemeral-storage", "hugepages-2Mi"


def messages(report, name):
    found = (each for each in report.problems + report.notes if each.name == name)
    return {subject: each.message for each in found for subject in each.subjects}


def drained(*objects, **changes):
    return build_report(cluster(sized("node-1", "16"), *objects, **changes), ["node-1"])
