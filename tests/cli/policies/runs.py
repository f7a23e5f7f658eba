"""Run ``usher test`` and ``usher validate``, and read what they say about policies."""

import json

from tests.builders.policy_manifests import BUDGET, write


def run_case(usher, workloads="base/all.yaml", policies="base", shared=(), **fields):
    case = {"name": "web", "object": workloads, "selectedBy": ["protect"]} | fields
    write("cases.yaml", {"policies": [policies], "cases": [case]} | dict(shared))
    return usher("test", "cases.yaml")


def remarks(usher, *arguments, **fields):
    """Return the faults and the warnings of one case."""
    run = run_case(usher, *arguments, **fields)
    lines = [line.strip() for line in run.stdout.splitlines()[1:-1]]
    found = [each for each in lines if not each.startswith("warning: ")]
    assert run.exit_code == (1 if found else 0), run.stderr
    return found, [each.removeprefix("warning: ") for each in lines if each not in found]


def faults(usher, *arguments, **fields):
    return remarks(usher, *arguments, **fields)[0]


def report(usher, *flags, path=".", exit_code=0):
    """A placeholder in a policy fails the run only with --fail-on-unchecked among the flags."""
    run = usher("validate", "--no-fail-on-unchecked", "-o", "json", *BUDGET, *flags, path)
    assert run.exit_code == exit_code, run.stdout + run.stderr
    return json.loads(run.stdout)


def notes(usher, *flags, **options):
    findings = report(usher, *flags, **options)["findings"]
    return [each for each in findings if each["severity"] == "note" and not each["unchecked"]]


def not_judged(usher, **options):
    notices, start = report(usher, **options)["notices"], "selectors not judged for "
    return [each.removeprefix(start) for each in notices if each.startswith(start)]
