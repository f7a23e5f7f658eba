"""Read and validate RBAC manifests."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from msgspec.structs import replace

from cli.manifests.objects import Manifest, read_manifest_file
from cli.manifests.sources import Source
from cli.terminal.suggestions import did_you_mean
from cli.validation.objects.rbac.authorizer import Authorizer
from cli.validation.objects.rbac.models import (
    GROUP,
    KINDS,
    NAMESPACED,
    VERSION,
    Binding,
    RbacObject,
)
from cli.validation.objects.rbac.validation import validation_errors
from cli.validation.report import checks
from cli.validation.report.findings import DocumentReport, FileReport, Finding
from cli.validation.report.reporting import (
    field_input_error,
    manifest_report,
    report_unreadable,
    yaml_to_json_findings,
)
from cluster.files.documents import UnreadableDocument
from rules.field import Path
from rules.model.decode import DecodeError, decode_model
from rules.model.request import User
from rules.text.texts import printable


@dataclass(frozen=True, slots=True)
class _ParsedRbacObject:
    object: RbacObject
    manifest: Manifest
    file: str


class RbacManifests:
    """The roles and bindings in a set of files. Other kinds are ignored."""

    def __init__(
        self, sources: Iterable[Source], namespace: str, told: Collection[str] = ()
    ) -> None:
        """Read roles and bindings from ``sources``, with ``namespace`` as the default namespace.

        The caller reports syntax errors for the paths in ``told``.
        """
        self._namespace = namespace
        self._reported_paths = told
        self._entries: dict[tuple[str, str, str], _ParsedRbacObject] = {}
        self.is_valid = True
        """Whether every object was read without errors."""
        reports = (FileReport(source.name, tuple(self._read_file(source))) for source in sources)
        self.reports: Final = tuple(report for report in reports if report.documents)
        """The errors, by file."""
        self.authorizer: Final = Authorizer(entry.object for entry in self._entries.values())

    @property
    def is_empty(self) -> bool:
        """Whether the files hold no role and no binding, not even a broken one."""
        return self.is_valid and not self._entries

    def missing_role_warnings(self, user: User) -> Iterator[str]:
        """Yield a message for each binding of ``user`` whose role is missing."""
        for entry in self._entries.values():
            binding = entry.object
            if isinstance(binding, Binding) and self.authorizer.binds_missing_role(binding, user):
                yield f"{entry.file}:{_missing_role_message(entry.manifest, binding)}"

    def _read_file(self, source: Source) -> Iterator[DocumentReport]:
        for part in read_manifest_file(source):
            if isinstance(part, UnreadableDocument):
                self.is_valid = False
                if source.path not in self._reported_paths:
                    yield report_unreadable(part)
            elif part.value is None and part.problems:  # It exceeded a limit.
                self.is_valid = False
                if source.path not in self._reported_paths:
                    yield manifest_report(part, list(yaml_to_json_findings(part)))
            elif part.group_version[0] == GROUP and (
                found := list(self._add_manifest(part, source.name))
            ):
                self.is_valid = False
                yield manifest_report(part, found)

    def _add_manifest(self, manifest: Manifest, file: str) -> Iterator[Finding]:
        """Decode and store a role or binding, or yield its validation errors."""
        if manifest.problems:
            yield from yaml_to_json_findings(manifest)
            return
        kind = KINDS.get(manifest.name.kind)
        if kind is None or manifest.group_version[1] != VERSION:
            yield _wrong_kind_finding(manifest)
            return
        try:
            item = decode_model(kind, manifest.value)
        except DecodeError as error:
            yield field_input_error(manifest, checks.FIELD_TYPES, error.detail, error.path)
            return
        if errors := list(validation_errors(item)):
            for path, text in errors:
                yield field_input_error(manifest, checks.SOUND_RBAC, text, path)
            return
        entry = _ParsedRbacObject(_with_default_namespace(item, self._namespace), manifest, file)
        meta = entry.object.metadata
        key = (manifest.name.kind, meta.namespace, meta.name)
        first = self._entries.setdefault(key, entry)
        if first is not entry:
            place = f"{first.file}:{first.manifest.field_position('metadata.name').line}"
            message = f"is already defined in {place}; keep one"
            yield field_input_error(manifest, checks.SOUND_RBAC, message, Path("metadata.name"))


def _with_default_namespace(item: RbacObject, namespace: str) -> RbacObject:
    """Set the namespace in which kubectl would create ``item``."""
    meta = item.metadata
    namespace = (meta.namespace or namespace) if isinstance(item, NAMESPACED) else ""
    return replace(item, metadata=replace(meta, namespace=namespace))


def _wrong_kind_finding(manifest: Manifest) -> Finding:
    kind = manifest.name.kind
    if kind in KINDS:
        message = f"must be '{GROUP}/{VERSION}', the only supported version"
        return field_input_error(manifest, checks.KNOWN_KIND, message, Path("apiVersion"))
    message = f"must be one of {', '.join(KINDS)}; not '{kind}'{did_you_mean(kind, KINDS)}"
    return field_input_error(manifest, checks.KNOWN_KIND, message, Path("kind"))


def _missing_role_message(manifest: Manifest, binding: Binding) -> str:
    place, reference = manifest.field_position("roleRef"), binding.role_ref
    return (
        f"{place.line}:{place.column}: {reference.kind} '{printable(reference.name)}' is not among "
        "the manifests of --rbac: here this binding grants nothing"
    )
