"""Split a file into the parts that are validated one by one."""

from cli.manifests.objects import Manifest, read_manifest_file
from cli.manifests.sources import Source
from cli.validation.objects.admission import ValidationSettings
from cli.validation.objects.patching import PatchType
from cluster.files.documents import UnreadableDocument


def read_parts(
    source: Source, terms: ValidationSettings, *, is_only: bool
) -> tuple[list[Manifest | UnreadableDocument], bool]:
    """Return the parts of a file, and whether it has the run's only object of a known kind."""
    parts = list(read_manifest_file(source, nulls=terms.patch == PatchType.MERGE))
    known_kinds = [
        part for part in parts if isinstance(part, Manifest) and part.kind_schema is not None
    ]
    return parts, is_only and len(known_kinds) == 1
