"""Generate overlays that move and relabel workloads, and ask Kustomize what the policies select.

This uses none of Usher's code.
"""

import json
import random
import subprocess
from typing import NamedTuple

import yaml

from tests.builders.policy_manifests import labeled, policy, relabeled, workload, write
from tests.cli.gitops.kustomize_app import COMPONENT

NAMESPACES = ("shop", "logs")


class App(NamedTuple):
    """A base with one workload, its overlays, and a policy that is named after it."""

    name: str
    overlays: list[str]
    policy_overlays: list[str]
    """The same overlays, unless the policy has a kustomization of its own."""
    policy_file: str


def write_apps(seed: int) -> list[App]:
    draw = random.Random(seed)
    return [_write_app(draw, name) for name in ("web", "db")]


def _write_app(draw, name):
    labels = [name, name, name, f"{name}-new"]
    write(f"{name}/base/app.yaml", workload(name=name, namespace=draw.choice(NAMESPACES)))
    selector = labeled(app=draw.choice([*labels, "typo"]))
    is_apart = draw.random() < 0.4
    policy_file = f"policies/{name}/policy.yaml" if is_apart else f"{name}/base/policy.yaml"
    write(policy_file, policy(selector, name=f"protect-{name}"))
    resources = ["app.yaml"] if is_apart else ["app.yaml", "policy.yaml"]
    write(f"{name}/base/kustomization.yaml", {"resources": resources})
    overlays = [f"{name}/{each}" for each in ("prod", "staging")[: draw.randint(1, 2)]]
    for folder in overlays:
        fields = {"resources": ["../base"], "namePrefix": f"{folder.partition('/')[2]}-"}
        if draw.random() < 0.7:
            fields["namespace"] = draw.choice(["shop", *NAMESPACES])
        write(f"{folder}/kustomization.yaml", fields | _relabel(draw, folder, draw.choice(labels)))
    if not is_apart:
        return App(name, overlays, overlays, policy_file)
    listing = {"resources": ["policy.yaml"], "namespace": draw.choice(["shop", *NAMESPACES])}
    write(f"policies/{name}/kustomization.yaml", listing)
    return App(name, overlays, [f"policies/{name}"], policy_file)


def _relabel(draw, folder, label):
    operation = {"op": "replace", "path": "/spec/template/metadata/labels/app", "value": label}
    patches = {"patches": [{"target": {"kind": "Deployment"}, "patch": json.dumps([operation])}]}
    style = draw.choice(["labels", "commonLabels", "patch", "component", "image"])
    if style == "component":
        write(f"{folder}/relabel/kustomization.yaml", COMPONENT | patches)
    return {
        "labels": {"labels": relabeled(label)},
        "commonLabels": {"commonLabels": {"app": label}},
        "patch": patches,
        "component": {"components": ["relabel"]},
        "image": {"images": [{"name": "c", "newName": "example.com/app"}]},
    }[style]


def protected_overlays(app: App) -> dict[str, bool]:
    """Return for each overlay whether the policy selects its workload."""
    built = {folder: _build(folder) for folder in {*app.overlays, *app.policy_overlays}}
    found = {}
    for folder in app.overlays:
        deployment = built[folder]["Deployment"]
        own = folder if folder in app.policy_overlays else app.policy_overlays[0]
        protect = built[own]["ResponderPolicy"]
        is_near = protect["metadata"]["namespace"] == deployment["metadata"]["namespace"]
        wanted = protect["spec"]["podSelector"]["matchLabels"]
        labels = deployment["spec"]["template"]["metadata"]["labels"]
        found[folder] = is_near and wanted.items() <= labels.items()
    return found


def _build(folder):
    done = subprocess.run(["kustomize", "build", folder], capture_output=True, check=True)
    return {each["kind"]: each for each in yaml.safe_load_all(done.stdout)}
