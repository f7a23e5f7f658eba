"""Tell whether a kustomization certainly leaves alone what decides a policy's effect on a pod."""

from typing import Any, Final

from cli.manifests.objects import Manifest
from cli.validation._mentions import concerns_usher
from cli.validation._repository.kustomizations import Kustomization

_HARMLESS_FIELDS: Final = frozenset(
    name.casefold()
    for name in (
        *("apiVersion", "kind", "metadata", "resources", "bases", "components"),
        *("configMapGenerator", "secretGenerator", "generatorOptions", "generators"),
        *("helmCharts", "helmGlobals", "buildMetadata", "sortOptions", "images", "replicas"),
        # These are in own_patches, with the kinds that they change.
        *("patches", "patchesJson6902", "patchesStrategicMerge", "replacements"),
    )
)
_NAMED_IN_LABELS: Final = ("StatefulSet", "Job", "CronJob", "Namespace")
"""The kinds whose name Kubernetes copies into a label."""


def leaves_alone(found: Kustomization, manifest: Manifest) -> bool:
    """Consider a kustomization and its components, but not its bases."""
    if found.has_unread_changes:
        return False
    directories = {each.parent for each in found.own_files & found.kustomizations}
    documents = [found.document]
    for path, values in found.documents.items():
        if path.parent in directories:
            documents += values
    if any(each.may_change(manifest.name.kind) for each in found.own_patches):
        return False
    return all(
        not value or _is_harmless(name.casefold(), value, manifest)
        for document in documents
        for name, value in document.items()
    )


def _is_harmless(field: str, value: Any, manifest: Manifest) -> bool:
    match field:
        case "namespace":
            name = manifest.name
            own = name.name if name.kind == "Namespace" else name.namespace
            return value == own or name.kind == "ClusterResponderPolicy"
        case "nameprefix" | "namesuffix":
            return manifest.name.kind not in _NAMED_IN_LABELS
        case "commonannotations":
            return not concerns_usher(str(value))
        case _:
            return field in _HARMLESS_FIELDS
