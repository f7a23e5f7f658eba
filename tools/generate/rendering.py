"""Renders the chart with helm, as a user would: no cluster is asked."""

import json
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, Final

import yaml

from tools.binaries import binary_path
from tools.generate.chart_values import CHART

Object = dict[str, Any]
Values = Mapping[str, Any]

RELEASE: Final = "usher"
NAMESPACE: Final = "usher-system"
REGISTRY: Final = "registry.example.com"
"""Without one nothing is installed."""
GATE_SECRET: Final = "0" * 32
HELM_SECONDS: Final = 300
"""Seconds after which helm hangs. It asks nobody here, so no watch limits it as in ``patience``."""


class Loader(yaml.CSafeLoader):
    """Reads YAML as Kubernetes does: there a bare "=" is a text."""


Loader.add_constructor("tag:yaml.org,2002:value", Loader.construct_scalar)


@dataclass(frozen=True)
class Rendered:
    """What ``helm template`` said."""

    code: int
    text: str
    errors: str

    @cached_property
    def objects(self) -> list[Object]:
        """The objects, in helm's order; many tests look at the same ones, and change none."""
        assert self.code == 0, self.errors
        return [each for each in yaml.load_all(self.text, Loader) if each]

    def all(self, kind: str) -> list[Object]:
        """All objects of a kind."""
        return [each for each in self.objects if each["kind"] == kind]

    def one(self, kind: str, name: str | None = None) -> Object:
        """The only object of a kind, or the one of that name."""
        found = self.all(kind)
        (only,) = (each for each in found if name in (None, each["metadata"]["name"]))
        return only


def helm_path(program: str = "helm") -> str:
    """Return the path of Helm. If it cannot be downloaded, the calling test is skipped."""
    return str(binary_path(program))


def complete(values: Values) -> Values:
    """``values`` with what nobody can do without."""
    if "global" in values:
        return values
    return {**values, "image": {"registry": REGISTRY, **values.get("image", {})}}


def with_gate_secret(values: Values) -> Values:
    """Add a gate secret where Helm would generate one, if it had a cluster."""
    source = values.get("certificates", {}).get("source", "own")
    if source == "own" and not values.get("webhook", {}).get("url"):
        return values
    registration = values.get("registration", {})
    gate = {"secret": GATE_SECRET, **registration.get("gate", {})}
    return {**values, "registration": {**registration, "gate": gate}}


def render(
    values: Values,
    *flags: str,
    program: str = "helm",
    namespace: str = NAMESPACE,
    chart: Path = CHART,
) -> Rendered:
    """Render the chart with ``values``."""
    command = [helm_path(program), "template", RELEASE, str(chart), "--namespace", namespace]
    done = subprocess.run(
        [*command, "--kube-version", "1.37.0", "--values", "-", *flags],
        input=json.dumps(complete(with_gate_secret(values))),
        capture_output=True,
        text=True,
        timeout=HELM_SECONDS,
        check=False,
    )
    return Rendered(done.returncode, done.stdout, done.stderr)


def pod_specs(objects: list[Object]) -> list[Object]:
    """The specification of every pod that comes of ``objects``."""
    return [
        each["spec"]["template"]["spec"] if each["kind"] == "Deployment" else each["spec"]
        for each in objects
        if each["kind"] in ("Deployment", "Pod")
    ]


def containers(objects: list[Object]) -> list[Object]:
    """Every container of ``objects``, the initial ones as well."""
    return [
        container
        for spec in pod_specs(objects)
        for container in (*spec.get("initContainers", ()), *spec["containers"])
    ]
