"""The names of the chart's objects, for each name that Helm accepts for a release or an alias."""

import json
import re
import shutil
import subprocess

import pytest

from cluster.release import VERSION
from tests.chart.cluster import CHART, documents
from tools.generate.rendering import helm_path, render

pytestmark = pytest.mark.e2e


def _render(folder, release, alias):
    dependency = {"name": "usher", "version": VERSION, "alias": alias}
    parent = {"apiVersion": "v2", "name": "all", "version": "1.0.0", "dependencies": [dependency]}
    (folder / "Chart.yaml").write_text(json.dumps(parent))
    shutil.copytree(CHART, folder / "charts" / "usher")
    command = [helm_path(), "template", release, folder, "--kube-version=1.30.3"]
    command.append(f"--set={alias}.image.pullPolicy=Never")
    return subprocess.run(command, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("release", "alias", "name"),
    [
        ("platform", "guard2", "platform-guard2"),
        ("platform", "evictionGuard", "platform-evictionguard"),
        ("eu.platform", "eviction_guard", "eu-platform-eviction-guard"),
    ],
)
def test_alias_gives_valid_names(tmp_path, release, alias, name):
    objects = documents(_render(tmp_path, release, alias).stdout)
    named = [each["metadata"]["name"] for each in objects if "rbac" not in each["apiVersion"]]
    assert [each for each in named if not re.fullmatch("[a-z][-a-z0-9.]*", each)] == []
    (deployment,) = (each for each in objects if each["kind"] == "Deployment")
    assert deployment["metadata"]["name"] == name
    # A selector is immutable, and fullnameOverride has always made such an alias work.
    assert deployment["spec"]["selector"]["matchLabels"]["app.kubernetes.io/name"] == alias


@pytest.mark.parametrize(
    ("release", "alias", "remedy"),
    [
        ("1st", "2nd", "Set nameOverride or fullnameOverride"),
        ("platform", "_guard", "Start and end it with a letter or a digit"),
    ],
)
def test_alias_that_cannot_work_fails_with_the_remedy(tmp_path, release, alias, remedy):
    run = _render(tmp_path, release, alias)
    assert run.returncode == 1
    assert remedy in run.stderr


def test_pod_in_extra_objects_can_pull_the_image():
    manifest = """
apiVersion: v1
kind: Pod
metadata:
  name: extra
spec:
  imagePullSecrets:
    {{- include "usher.pullSecrets" . | nindent 4 }}
  containers:
    - name: check
      image: {{ include "usher.image" . }}
"""
    chart = render({"image": {"pullSecrets": [{"name": "mirror"}]}, "extraObjects": [manifest]})
    extra = chart.one("Pod", "extra")["spec"]
    own = chart.one("Deployment")["spec"]["template"]["spec"]
    assert extra["imagePullSecrets"] == own["imagePullSecrets"] == [{"name": "mirror"}]
    assert extra["containers"][0]["image"] == own["containers"][0]["image"]


def test_extra_objects_can_call_the_helpers_for_names_and_labels():
    manifest = """
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "usher.fullname" . }}-extra
  labels:
    {{- include "usher.workloadSelector" (dict "root" . "suffix" "-certs") | nindent 4 }}
data:
  workload: {{ include "usher.workloadAccount" (dict "root" . "suffix" "-certs") }}
  component: {{ include "usher.componentAccount" (dict "root" . "part" "controller") }}
"""
    chart = render({"topology": "separate", "extraObjects": [manifest]})
    extra = chart.one("ConfigMap", "usher-extra")
    assert extra["metadata"]["labels"] == {
        "app.kubernetes.io/name": "usher-certs",
        "app.kubernetes.io/instance": "usher",
    }
    assert extra["data"] == {
        "workload": "usher-certs",
        "component": "usher-controller",
    }
