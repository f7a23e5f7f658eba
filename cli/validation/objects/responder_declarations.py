"""Find responder declarations, including misplaced and misspelled ones.

Such a declaration breaks no rule, but the pod is then evicted without its responders. So every kind
is searched, including those without rules.
"""

import re
from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, Final, NamedTuple

from cli.manifests.objects import Manifest, nested_value
from cli.terminal.suggestions import did_you_mean
from cli.validation.objects.misspellings import has_misspelling, has_similar_spelling, typo_message
from cli.validation.objects.placeholders import ANY_PLACEHOLDER
from cli.validation.report import checks
from cli.validation.report.findings import Finding, Severity
from cli.validation.report.reporting import field_finding
from cluster.files.positions import Step, format_field_path
from drain.disruption.pdb_outlook import UNBLOCK_ANNOTATION
from rules.field import Path
from rules.model.api import RESPONDERS_ANNOTATION, Pod
from rules.model.decode import DecodeError, load
from rules.model.hold_record import OWNER_ANNOTATION, RELEASE_ANNOTATION
from rules.model.lifecycle.denied_reports import DENIED_REPORT_ANNOTATION
from rules.model.lifecycle.request_metadata import (
    ANNOTATION_PREFIX,
    CACHED_ANNOTATIONS,
    CALLER_PREFIX,
)
from rules.model.policies import SURGE_LABEL
from rules.pod.responder_lists import OWN_RESPONDERS, annotation_path
from rules.policy.conditions.annotations import KARPENTER_MARK
from rules.warnings.policies import NOT_A_SWITCH_VALUE, SWITCH_VALUES

FIELD: Final = "evictionResponders"
NATIVE: Final = f"spec.{FIELD}"
_ANNOTATIONS: Final = (
    RESPONDERS_ANNOTATION,
    OWN_RESPONDERS,
    KARPENTER_MARK,
    *CACHED_ANNOTATIONS,
    UNBLOCK_ANNOTATION,
    RELEASE_ANNOTATION,
    OWNER_ANNOTATION,
    DENIED_REPORT_ANNOTATION,
    f"{ANNOTATION_PREFIX}retry",  # on a pod, to prompt its controller
    f"{ANNOTATION_PREFIX}surge-failures",  # on the surge responder's ConfigMap
    f"{ANNOTATION_PREFIX}inject-gate-secret",  # on the gate's webhook configuration
    f"{ANNOTATION_PREFIX}admission-settings",  # on the main validating webhook configuration
    f"{ANNOTATION_PREFIX}denies",  # on the admission policies on evictions
)
"""Usher's annotations, except those on its Lease."""
_SWITCHES: Final = (
    Path("metadata.annotations").key(UNBLOCK_ANNOTATION),
    Path("metadata.annotations").key(RELEASE_ANNOTATION),
    Path("metadata.labels").key(f"{ANNOTATION_PREFIX}fail-closed"),
)
"""What people set to "true". The surge label is left out, because the webhook also checks it."""
_MISLEADING_OPT_OUTS: Final = ("Namespace", "ResponderPolicy", "ClusterResponderPolicy")
_NOT_AN_OPT_OUT: Final = (
    "has no effect: as an annotation, it works only with the string 'false', on a Deployment or "
    "its pod template"
)
_is_placeholder = ANY_PLACEHOLDER.pattern.search
_KEY_WORDS: Final = ("usher", "evict", "respon")
_is_candidate_key = re.compile("|".join(_KEY_WORDS), re.IGNORECASE).search


class ManifestKey(NamedTuple):
    """A manifest key that is, or resembles, one of Usher's fields or annotations."""

    key: str
    parent: Path
    """The path of the mapping that contains the key."""
    value: Any = None

    @property
    def path(self) -> Path:
        is_map = self.parent.endswith(("annotations", "labels"))
        return self.parent.key(self.key) if is_map else self.parent.child(self.key)

    @property
    def is_annotation(self) -> bool:
        return self.parent.lower().endswith("annotations")


def pod_template_paths(manifest: Manifest) -> tuple[Path, ...]:
    """Return the paths of the pod or pod templates in an object of any kind."""
    schema = manifest.kind_schema
    if schema is not None:
        return (schema.root,) if schema.model is Pod else ()
    return tuple(_find_pod_templates(manifest.value, ()))


class PodTemplatePath(Path):
    """A pod template's field path. It also stores its segments, because keys may contain dots."""

    steps: tuple[Step, ...]


def steps_of(path: Path) -> tuple[Step, ...]:
    return path.steps if isinstance(path, PodTemplatePath) else tuple(filter(None, path.split(".")))


def _find_pod_templates(value: Any, steps: tuple[Step, ...]) -> Iterator[Path]:
    """Yield the path of every mapping that has ``spec.containers``."""
    if isinstance(value, list):
        for position, item in enumerate(value):
            yield from _find_pod_templates(item, (*steps, position))
    elif isinstance(value, dict):
        spec = value.get("spec")
        if isinstance(spec, dict) and isinstance(spec.get("containers"), list):
            path = PodTemplatePath(format_field_path(steps))
            path.steps = steps
            yield path
            return
        for key, item in value.items():
            if isinstance(item, dict | list):
                yield from _find_pod_templates(item, (*steps, key))


def find_responder_like_keys(value: Any) -> tuple[ManifestKey, ...]:
    """Find the keys in ``value``, at any depth, that resemble Usher's fields or annotations."""
    text = str(value).lower()  # This is much faster than the walk.
    is_candidate = any(word in text for word in _KEY_WORDS)
    return tuple(_walk_responder_like_keys(value, Path())) if is_candidate else ()


def _walk_responder_like_keys(value: Any, path: Path) -> Iterator[ManifestKey]:
    if isinstance(value, list):
        for position, item in enumerate(value):
            yield from _walk_responder_like_keys(item, path.at(position))
    elif isinstance(value, dict):
        for key, item in value.items():
            if _is_candidate_key(key):
                yield ManifestKey(key, path, item)
            # managedFields lists field names, not declarations.
            if isinstance(item, dict | list) and key != "managedFields":
                yield from _walk_responder_like_keys(item, path.child(key))


def find_misplaced(
    manifest: Manifest, mode: str, ineffective: Severity, *, strict: bool
) -> Iterator[Finding]:
    """Report responders that are declared where they have no effect, as ``ineffective``.

    ``mode`` is ``crd``, ``native``, or ``auto`` if unknown. ``strict`` makes the mistakes in
    Usher's other annotations errors.
    """
    found = find_responder_like_keys(manifest.value)
    if found:
        roots = pod_template_paths(manifest)
        yield from _check_spelling_and_location(manifest, found, roots, ineffective, strict=strict)
        for root in roots if mode != "auto" else ():
            yield from _report_if_ignored_by_api(manifest, root, mode, ineffective)


def declared_responders(value: Any, root: Path) -> Iterator[tuple[Path, list[Any]]]:
    """Yield the parseable responder lists of the pod or template at ``root``."""
    try:
        pod = pod_at_path(value, root)
    except KeyError, TypeError:  # a parent of the template is absent, or is no object
        return
    native = nested_value(pod, "spec", FIELD)
    if isinstance(native, list) and native:
        yield root.child(NATIVE), native
    text = nested_value(pod, "metadata", "annotations", RESPONDERS_ANNOTATION)
    if isinstance(text, str):
        try:
            annotated = load(text.encode())
        except DecodeError:
            return  # The readable-annotation rule reports it.
        if isinstance(annotated, list):
            yield annotation_path(root), annotated


def _report_if_ignored_by_api(
    manifest: Manifest, root: Path, mode: str, severity: Severity
) -> Iterator[Finding]:
    """Report responders that a pod has only where the API mode (CRD or native) ignores them."""
    native, annotation = root.child(NATIVE), annotation_path(root)
    paths = [path for path, _ in declared_responders(manifest.value, root)]
    if mode == "crd" and paths == [native]:
        message = f"has no effect: API servers without this field drop it; add {annotation}"
    elif mode == "native" and paths == [annotation]:
        message = f"has no effect: API servers read {native} only; add it"
    else:
        return
    yield field_finding(manifest, checks.EFFECTIVE_RESPONDERS, message, paths[0], severity=severity)


def _check_spelling_and_location(
    manifest: Manifest,
    found: tuple[ManifestKey, ...],
    roots: tuple[Path, ...],
    ineffective: Severity,
    *,
    strict: bool,
) -> Iterator[Finding]:
    """Report Usher's fields and annotations that are misspelled, misplaced or unknown."""
    paths = {mention.path for mention in found}
    valid_paths = {annotation_path(root) for root in roots} | {root.child(NATIVE) for root in roots}
    unknown = Severity.ERROR if strict else Severity.WARNING
    known_fields = partial(field_finding, manifest, checks.KNOWN_FIELDS)
    for mention in found:
        if mention.path in valid_paths:
            continue
        if meant := _meant_key(mention, roots):
            # In unrelated data, a key such as evictionResponse can be similar by chance.
            is_declaration = meant != FIELD or roots or isinstance(mention.value, list)
            severity = ineffective if is_declaration else Severity.WARNING
            yield known_fields(typo_message(meant), mention.path, severity=severity)
        elif mention.key in (RESPONDERS_ANNOTATION, FIELD):
            if paths.isdisjoint(valid_paths):  # A copy of a pod's declaration is harmless.
                yield from _report_responders_outside_pod(manifest, mention, roots, ineffective)
        elif mention.is_annotation and mention.key == SURGE_LABEL and manifest.name.kind != "Lease":
            if not _is_opt_out(manifest, mention):
                yield known_fields(_NOT_AN_OPT_OUT, mention.path, severity=unknown)
        elif _is_unknown_annotation(manifest, mention):
            names = [name.removeprefix(ANNOTATION_PREFIX) for name in _ANNOTATIONS]
            hint = did_you_mean(mention.key.removeprefix(ANNOTATION_PREFIX), names)
            message = f"has no effect: Usher has no such annotation{hint}"
            yield known_fields(message, mention.path, severity=unknown)
        elif _is_mistyped_switch(mention):
            yield known_fields(NOT_A_SWITCH_VALUE, mention.path, severity=unknown)


def _is_opt_out(manifest: Manifest, mention: ManifestKey) -> bool:
    """Kubernetes and Kustomize copy a Deployment's annotation to other kinds, which is harmless."""
    if manifest.name.kind in _MISLEADING_OPT_OUTS:
        return False
    return mention.value == "false" or bool(_is_placeholder(str(mention.value)))


def _is_mistyped_switch(mention: ManifestKey) -> bool:
    return (
        mention.path in _SWITCHES
        and mention.value not in SWITCH_VALUES
        and not _is_placeholder(str(mention.value))
    )


def _meant_key(mention: ManifestKey, roots: tuple[Path, ...]) -> str | None:
    """Return the responder field or annotation, if the key is a misspelling of it."""
    key = mention.key
    if key in (FIELD, *_ANNOTATIONS):
        return None
    may_be_annotation = mention.is_annotation or "/" in key
    if has_misspelling(key) or (
        may_be_annotation and has_similar_spelling(key, RESPONDERS_ANNOTATION)
    ):
        return RESPONDERS_ANNOTATION
    if mention.parent.endswith("annotations"):
        return None
    in_pod = any(mention.parent == root.child("spec") for root in roots)
    return (
        FIELD if has_similar_spelling(key, FIELD) or (in_pod and "respond" in key.lower()) else None
    )


def _is_unknown_annotation(manifest: Manifest, mention: ManifestKey) -> bool:
    return (
        mention.is_annotation
        and mention.key.startswith(ANNOTATION_PREFIX)
        and mention.key not in _ANNOTATIONS
        and not mention.key.startswith(CALLER_PREFIX)
        and manifest.name.kind != "Lease"
    )


def _report_responders_outside_pod(
    manifest: Manifest, mention: ManifestKey, roots: tuple[Path, ...], severity: Severity
) -> Iterator[Finding]:
    if roots:
        root = roots[0]
        path = annotation_path(root) if mention.key != FIELD else root.child(NATIVE)
        message = f"has no effect here: only pods have responders; move it to {path}"
    elif mention.parent in ("", "spec", "metadata.annotations"):
        # Perhaps an operator passes it on, or something sets it on every object of a release.
        severity = Severity.NOTE
        message = "has no effect by itself: only pods have responders"
    else:
        return  # Probably an operator's own form of pod template.
    yield field_finding(
        manifest, checks.EFFECTIVE_RESPONDERS, message, mention.path, severity=severity
    )


def pod_at_path(value: Any, path: Path) -> Mapping[str, Any]:
    """Return the pod or template at a path from :func:`pod_template_paths`."""
    for step in steps_of(path):
        value = value[step]
    found: Mapping[str, Any] = value
    return found
