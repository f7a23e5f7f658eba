"""Commands read the objects that Usher and the API server write."""

import json
import re

import pytest

from rules.model.api import API_VERSION
from rules.model.lifecycle import request_metadata
from tools import ROOT
from webhook.gate.progress import call_time_annotation


def test_validate_knows_every_annotation_that_usher_writes(usher):
    names = [v for k, v in vars(request_metadata).items() if k.endswith("_ANNOTATION")]
    names += [call_time_annotation("drainer"), "usher.dev/unknown"]
    metadata = {"name": "a", "annotations": dict.fromkeys(names, "2026-07-01T12:00:00Z")}
    request = {"apiVersion": API_VERSION, "kind": "EvictionRequest", "metadata": metadata}
    lines = usher("validate", "-", stdin=json.dumps(request)).stdout.splitlines()
    (warning,) = (line for line in lines if "no such annotation" in line)
    assert "usher.dev/unknown" in warning


def test_status_names_a_pod_field_of_the_wrong_type(usher):
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "spec": {"nodeName": 5}}
    run = usher("status", "-f", "-", stdin=json.dumps(pod))
    assert run.exit_code == 2
    assert "spec.nodeName" in run.stderr
    assert "Traceback" not in run.stderr


def test_validate_knows_the_annotations_of_every_package(usher):
    files = [
        each
        for name in ("rules", "drain", "certs", "webhook")
        for each in ROOT.glob(f"{name}/**/*.py")
    ]
    source = "".join(each.read_text() for each in files)
    names = re.findall(r'_ANNOTATION: Final = "(usher\.dev/[a-z-]+)"', source)
    assert {"usher.dev/release", "usher.dev/inject-gate-secret"} <= set(names)
    metadata = {"name": "a", "annotations": dict.fromkeys([*names, "usher.dev/unknown"], "true")}
    node = {"apiVersion": "v1", "kind": "Node", "metadata": metadata}
    lines = usher("validate", "-", stdin=json.dumps(node)).stdout.splitlines()
    (warning,) = (line for line in lines if "no such annotation" in line)
    assert "usher.dev/unknown" in warning


@pytest.mark.parametrize("command", ["validate", "audit"])
def test_ushers_own_manifests_have_no_warnings(usher, command):
    run = usher(command, "--fail-on-warnings", str(ROOT / "charts/kustomize/base"))
    assert run.exit_code == 0, run.stdout
