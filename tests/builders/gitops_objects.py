"""The workloads, policies, and Flux and Argo CD objects of a generated repository."""

from tests.cli.gitops.model import ANNOTATION, Slot

URL = "http://127.0.0.1:1/never-fetched.git"


def deployment(name: str, slot: Slot) -> dict:
    template = {
        "metadata": {"labels": {"app": name}, "annotations": {ANNOTATION: slot.annotation}},
        "spec": {"containers": [{"name": name, "image": name}]},
    }
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}


def policy(name: str, slot: Slot) -> dict:
    return {
        "apiVersion": "usher.dev/v1alpha1",
        "kind": "ResponderPolicy",
        "metadata": {"name": name},
        "spec": {"podSelector": {"matchLabels": {"app": name}}, "responders": slot.responders},
    }


def flux(name: str, path: str, **spec) -> dict:
    source = {"kind": "GitRepository", "name": "flux-system"}
    return {
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": name, "namespace": "flux-system"},
        "spec": {"interval": "10m", "prune": True, "path": f"./{path}", "sourceRef": source} | spec,
    }


def application(name: str, **source) -> dict:
    return {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": name},
        "spec": {"project": "default", "source": {"repoURL": URL} | source},
    }


def application_set(name: str, generator: dict, **source) -> dict:
    template = {"metadata": {"name": name}, "spec": application(name, **source)["spec"]}
    return {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": name},
        "spec": {"goTemplate": True, "generators": [generator], "template": template},
    }
