"""Write small repositories, and run ``usher validate`` on them."""

import json
import re
import shlex
from pathlib import Path

import yaml

from tools import ROOT

FLAG = "--fail-on-unchecked"
ONLY_ERRORS = "--no-fail-on-unchecked"
HOOK = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_bytes())[0]["entry"].split()[2:]
"""The flags of the pre-commit hook."""
RESPONDERS = """'[{"name": "acme.io/drain", "priority": 10000}]'"""
POLICY = """\
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata:
  name: db
spec:
  podSelector: {}
  responders:
  - {name: acme.io/drain, priority: 10000}
  wait:
    minAge: 5m
    atMost: 10m
"""


def with_reserved_priority(text):
    return text.replace("10000", "500")


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text, encoding="utf-8")


def validate(usher, *arguments):
    """Return the exit code, the findings as short texts, and the whole report.

    Without FLAG, the exit code tells an error from what is only unchecked.
    """
    run = usher("validate", ONLY_ERRORS, "-o", "json", *arguments)
    report = json.loads(run.stdout)
    found = [f"{f['file']}:{f['line']} {f['severity']} {f['rule']}" for f in report["findings"]]
    return run.exit_code, found, report


def advice(run):
    """Return the flags that a run says to add, as it prints them."""
    return "".join(re.findall(r"add: (--allow-unchecked .*)", run.stdout + run.stderr))


def printed_flags(run):
    return shlex.split(advice(run))
