"""Applications that give a responder list to a chart. Such a list is always deployed."""

import yaml

from tests.builders import gitops_objects
from tests.cli.gitops.model import ANNOTATION, VALID, Slot

OTHER_VALUES = [
    {},
    {"kind": "DaemonSet"},
    {"kind": "Deployment", "spec": {"replicas": 2}},
    {"kind": "Deployment", "metadata": {"labels": {"team": "shop"}}},
    {"apiVersion": "apps/v1", "kind": "StatefulSet"},
    {"apiVersion": "v2", "name": "{{ .Release.Name }}"},
]


def _values(repository, draw, file):
    """Return a function that makes chart values of some shape."""
    slot = Slot(file, VALID, may_have_variables=False)
    repository.slots.append(slot)
    repository.routes.append([slot])
    shapes = [
        lambda: {"podAnnotations": {ANNOTATION: slot.annotation}},
        lambda: {"controllers": {"main": {"pod": {"annotations": {ANNOTATION: slot.annotation}}}}},
        lambda: {"extraObjects": [gitops_objects.policy("chart", slot)]},
        lambda: {"extraDeploy": [yaml.safe_dump(gitops_objects.policy("chart", slot))]},
    ]
    other, shape = draw.choice(OTHER_VALUES), draw.choice(shapes)
    return lambda: other | shape()


def generator_input(repository, draw, name):
    folder = f"apps/{name}"
    file = draw.choice(["values.yaml", "settings.yaml"])
    repository.files[f"{folder}/{file}"] = _values(repository, draw, f"{folder}/{file}")
    repository.files[f"{folder}/nginx.yaml"] = lambda: "kind: {{ kind }}\n{% if tls %}\n"
    generator = {"name": name, "files": [f"values.yaml={file}", "nginx.yaml"]}
    repository.files[f"{folder}/kustomization.yaml"] = lambda: {"configMapGenerator": [generator]}


def helm_chart_in_kustomization(repository, draw, name):
    file = f"apps/{name}/values.yaml"
    repository.files[file] = _values(repository, draw, file)
    chart = {"name": name, "repo": gitops_objects.URL, "valuesFile": "values.yaml"}
    repository.files[f"apps/{name}/kustomization.yaml"] = lambda: {"helmCharts": [chart]}


def argo_cd_values(repository, draw, name):
    file = f"argo/{name}.yaml"
    values = _values(repository, draw, file)
    helm = draw.choice(
        [lambda: {"values": yaml.safe_dump(values())}, lambda: {"valuesObject": values()}]
    )
    repository.files[file] = lambda: gitops_objects.application(name, chart=name, helm=helm())


ALL = [generator_input, generator_input, helm_chart_in_kustomization, argo_cd_values]
