"""Run ``usher test`` and ``usher validate``, and read what they say about policies."""

import json

from tests.builders.policy_manifests import BUDGET, write


def run_case(usher, workloads="base/all.yaml", policies="base", **fields):
    case = {"name": "web", "object": workloads, "selectedBy": ["protect"]} | fields
    write("cases.yaml", {"policies": [policies], "cases": [case]})
    return usher("test", "cases.yaml")


def faults(usher, *arguments, **fields):
    run = run_case(usher, *arguments, **fields)
    lines = [line.strip() for line in run.stdout.splitlines()[1:-1]]
    assert run.exit_code == (1 if lines else 0), run.stderr
    return lines


def report(usher, *flags, path=".", exit_code=0):
    run = usher("validate", "-o", "json", *BUDGET, *flags, path)
    assert run.exit_code == exit_code, run.stdout + run.stderr
    return json.loads(run.stdout)


def notes(usher, *flags, **options):
    findings = report(usher, *flags, **options)["findings"]
    return [each for each in findings if each["severity"] == "note" and not each["unchecked"]]


def not_judged(usher, **options):
    notices, start = report(usher, **options)["notices"], "selectors not judged for "
    return [each.removeprefix(start) for each in notices if each.startswith(start)]
