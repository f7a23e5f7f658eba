"""Writes charts/kustomize from the chart, for those without Helm.

python -m tools.generate.kustomize
"""

import sys
from collections.abc import Iterator
from typing import Any, Final

import yaml

from cluster.installation.registration.webhooks import ADMISSION_SETTINGS
from tools import ROOT
from tools.generate.chart_values import Values
from tools.generate.rendering import NAMESPACE, REGISTRY, Object, render

FOLDER: Final = ROOT / "charts" / "kustomize"
BASE: Final = "base"
OVERLAYS: Final[dict[str, Values]] = {"audit": {"audit": True}, "native": {"mode": "native"}}
"""By name: what the chart would be given."""
_FILES: Final = {
    "definitions.yaml": ("CustomResourceDefinition",),
    "rights.yaml": (
        *("ServiceAccount", "ClusterRole", "ClusterRoleBinding"),
        *("Role", "RoleBinding"),
    ),
    "workload.yaml": ("Deployment", "Service", "PodDisruptionBudget"),
    "webhooks.yaml": (
        *("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"),
        *("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"),
    ),
}
_HEADER: Final = "# Made from the chart by `make kustomize`; change the chart instead.\n"
_POD_SECURITY: Final = "pod-security.kubernetes.io"
_KUSTOMIZATION: Final = {
    "apiVersion": "kustomize.config.k8s.io/v1beta1",
    "kind": "Kustomization",
}
_NAMES: Final = ("name", "namespace")
_ONLY_HELM: Final = ("usher.dev:one-release-in-a-cluster", "usher-test")
_MANAGED_BY: Final = "app.kubernetes.io/managed-by"
_NO_RENAMING: Final = "no-renaming"
"""The folder in the base that makes a build with namePrefix or nameSuffix fail."""


class _Lines(str):
    """A text that is written line by line."""

    __slots__ = ()


yaml.add_representer(
    _Lines, lambda dumper, text: dumper.represent_scalar("tag:yaml.org,2002:str", text, style="|")
)


def files() -> dict[str, str]:
    """Path → content of every file that is made."""
    overlays = {f"{name}/kustomization.yaml": _overlay(each) for name, each in OVERLAYS.items()}
    base = {f"{BASE}/{name}": text for name, text in _base().items()}
    return {name: _HEADER + text for name, text in (base | overlays).items()}


def _base() -> dict[str, str]:
    objects = _objects({})
    kinds = {kind for group in _FILES.values() for kind in group}
    assert {each["kind"] for each in objects} <= kinds, "a kind that has no file yet"
    by_file = {name: [each for each in objects if _file_of(each) == name] for name in _FILES}
    namespace = {
        "apiVersion": "v1",
        "kind": "Namespace",
        "metadata": {"name": NAMESPACE, "labels": {f"{_POD_SECURITY}/enforce": "restricted"}},
    }
    kustomization = {**_KUSTOMIZATION, "resources": ["namespace.yaml", *by_file, _NO_RENAMING]}
    written = {"namespace.yaml": [namespace], "kustomization.yaml": [kustomization], **by_file}
    return {name: _documents(documents) for name, documents in written.items()}


def _file_of(each: Object) -> str:
    """The file for an object. Those that outlive an uninstallation go with the CRDs."""
    is_kept = "argocd.argoproj.io/sync-options" in each["metadata"].get("annotations", {})
    kind = "CustomResourceDefinition" if is_kept else each["kind"]
    return next(name for name, group in _FILES.items() if kind in group)


def _overlay(values: Values) -> str:
    """What makes of the base what the chart makes of ``values``."""
    wanted = {_key(each): each for each in _objects(values)}
    patches = []
    for old in _objects({}):
        new = wanted.pop(_key(old), None)
        changed = {"$patch": "delete"} if new is None else _difference(old, new)
        if changed:
            names = {key: old["metadata"][key] for key in _NAMES if key in old["metadata"]}
            metadata = names | changed.pop("metadata", {})
            head = {"apiVersion": old["apiVersion"], "kind": old["kind"], "metadata": metadata}
            patches.append(head | changed)
    assert not wanted, "an overlay that adds objects needs a file for them"
    listed = [{"patch": _Lines(yaml.dump(each, sort_keys=False))} for each in patches]
    return _documents([{**_KUSTOMIZATION, "resources": [f"../{BASE}"], "patches": listed}])


def _key(each: Object) -> tuple[str, str]:
    return each["kind"], each["metadata"]["name"]


def _difference(old: Any, new: Any) -> Any:
    """A strategic merge patch: what differs, and in lists whose items have names, only these."""
    if isinstance(old, dict) and isinstance(new, dict):
        changed = {key: each for key, each in new.items() if old.get(key) != each}
        gone = dict.fromkeys(old.keys() - new.keys())
        return {key: _difference(old.get(key), each) for key, each in changed.items()} | gone
    if isinstance(old, list) and isinstance(new, list) and all("name" in each for each in new):
        before = {each["name"]: each for each in old}
        assert before.keys() == {each["name"] for each in new}
        return [
            {"name": each["name"], **_difference(before[each["name"]], each)}
            for each in new
            if each != before[each["name"]]
        ]
    return new


def _objects(values: Values) -> list[Object]:
    """What is there all the time, without what only Helm wants."""
    return [_without_helm(each) for each in _installed(render(values).objects)]


def _installed(objects: list[Object]) -> Iterator[Object]:
    """Without `helm test` and its account, and the role that prevents a second Helm release."""
    for each in objects:
        is_hook = "helm.sh/hook" in each["metadata"].get("annotations", {})
        if not is_hook and each["metadata"]["name"] not in _ONLY_HELM:
            yield each


def _without_helm(value: Any) -> Any:
    """``value`` without the marks that say it belongs to a release."""
    if isinstance(value, list):
        return [_without_helm(each) for each in value]
    if isinstance(value, str):
        return value.removeprefix(f"{REGISTRY}/")  # an overlay names the image
    if not isinstance(value, dict):
        return value
    kept = {
        key: _Lines(each) if key == ADMISSION_SETTINGS else _without_helm(each)
        for key, each in value.items()
        if not key.startswith("helm.sh/") and key != _MANAGED_BY
    }
    # An annotation may have been the only one.
    return {key: each for key, each in kept.items() if key != "annotations" or each}


def _documents(documents: list[Object]) -> str:
    return yaml.dump_all(documents, sort_keys=False, explicit_start=True, width=120)


def main() -> None:
    """Write the files."""
    for name, text in files().items():
        (FOLDER / name).parent.mkdir(parents=True, exist_ok=True)
        (FOLDER / name).write_text(text, encoding="utf-8")
        print(FOLDER / name, file=sys.stderr)


if __name__ == "__main__":
    main()
