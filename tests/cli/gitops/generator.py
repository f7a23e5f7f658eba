"""Generate a repository from a seed, and plant one invalid value in two of three."""

import random

from tests.cli.gitops import charts, model
from tests.cli.gitops.kustomize_app import KustomizeApp
from tests.cli.gitops.model import Repository

FLUX_CRD = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "kustomizations.kustomize.toolkit.fluxcd.io"},
    "spec": {"versions": [{"schema": {"properties": {"postBuild": {"type": "object"}}}}]},
}


def generate(seed: int) -> Repository:
    draw = random.Random(seed)
    repository = Repository()
    for name in ["web", "db"][: draw.choice([1, 1, 1, 2])]:
        if draw.random() < 0.2:
            draw.choice(charts.ALL)(repository, draw, name)
        else:
            KustomizeApp(repository, draw, name).add()
    if draw.random() < 0.5:
        repository.files["clusters/prod/flux-system/gotk-components.yaml"] = lambda: FLUX_CRD
    for slot in repository.slots:
        if slot.substitution and slot.may_have_variables and draw.random() < 0.5:
            slot.responders = draw.choice(model.WITH_VARIABLES)
    if seed % 3:
        _plant(repository, draw)
    return repository


def _plant(repository: Repository, draw: random.Random) -> None:
    slot = repository.planted = draw.choice(repository.slots)
    choices = list(model.INVALID)
    if slot.may_have_variables and not slot.substitution:
        choices += model.WITH_VARIABLES
    elif slot.may_have_variables:
        choices += [model.INVALID_BESIDE_VARIABLE] * 2
        if slot.substitution != "cluster":
            choices += [model.INVALID_WHEN_SUBSTITUTED] * 2
    slot.responders = draw.choice(choices)
