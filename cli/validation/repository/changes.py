"""Find the fields of a kustomization that can change a policy's effect on a pod."""

from typing import Any, Final

from cli.manifests.objects import Manifest
from cli.validation.objects.mentions import concerns_usher
from cli.validation.repository.kustomizations import Kustomization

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
_NOT_DEPLOYED: Final = "config.kubernetes.io/local-config"


def changing_fields(found: Kustomization, manifest: Manifest) -> set[str]:
    """Return their names in lower case. Consider the components, but not the bases."""
    fields = _unsafe_fields(found.document)
    if any(each.may_change(manifest.name.kind) for each in found.own_patches):
        fields.add("patches")
    if _NOT_DEPLOYED in manifest.annotations:
        fields.add("resources")
    components = {each.parent for each in found.own_files & found.kustomizations}
    documents = (
        document
        for path, values in found.documents.items()
        for document in values
        if path.parent in components and document is not found.document
    )
    if found.has_unread_changes or any(map(_unsafe_fields, documents)):
        fields.add("components")
    return fields


def _unsafe_fields(document: dict[str, Any]) -> set[str]:
    fields = {name.casefold(): value for name, value in document.items() if value}
    if not concerns_usher(str(fields.get("commonannotations"))):
        fields.pop("commonannotations", None)
    return fields.keys() - _HARMLESS_FIELDS
