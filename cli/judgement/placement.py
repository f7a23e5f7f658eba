"""Where an object lists responders, and what is written in the wrong place or misspelt there.

Nobody reads such a list, and the pod goes without help: the worst that a manifest can do here
without breaking a rule. So every kind is searched, also those that have no rules.
"""

import re
from collections.abc import Iterator, Mapping
from difflib import SequenceMatcher
from typing import Any, Final, NamedTuple

from cli.judgement import checks
from cli.judgement.findings import Finding, Severity
from cli.judgement.reporting import finding_at
from cli.manifests.objects import Manifest
from cli.suggestions import nearest
from cluster.files.places import Step, path_of
from rules.api import RESPONDERS_ANNOTATION, Pod
from rules.decode import DecodeError, load
from rules.field import Path
from rules.pod.declaration import annotation_path
from rules.requests import (
    ANNOTATION_PREFIX,
    CALL_TIME_ANNOTATION,
    CALLER_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
    DEADLINE_ANNOTATION,
)

FIELD: Final = "evictionResponders"
NATIVE: Final = f"spec.{FIELD}"
_ANNOTATIONS: Final = (
    RESPONDERS_ANNOTATION,
    DEADLINE_ANNOTATION,
    CALLER_ANNOTATION,
    CALL_TIME_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
)
"""Those of Usher that objects other than its Lease have."""
_LEASE: Final = "Lease"
_ALIKE: Final = 0.85
"""How much of two names must agree for one to be a slip of the other; ``targetResponders``, a
field of Evictions, agrees with :data:`FIELD` by 0.7."""
_UNREAD: Final = "managedFields"
"""Names fields, and declares nothing."""
_is_placeholder = re.compile(r"\{\{|\$[({]|^[?*]").search
"""Matches template variables, and the wildcard patterns of policy engines."""
_worth_a_look = re.compile("usher|evict|respon", re.IGNORECASE).search


class Mention(NamedTuple):
    """A key that is, or was meant to be, one of Usher's."""

    key: str
    parent: Path
    """Where the map stands that has the key."""
    value: Any = None

    @property
    def path(self) -> Path:
        """Where the value stands."""
        is_map = self.parent.endswith(("annotations", "labels"))
        return self.parent.key(self.key) if is_map else self.parent.child(self.key)

    @property
    def is_annotation(self) -> bool:
        """Whether it stands among annotations."""
        return self.parent.endswith("annotations")


class _TemplatePath(Path):
    """A path that keeps its steps, because its text is ambiguous when a key contains a dot."""

    steps: tuple[Step, ...]


def pod_roots(manifest: Manifest) -> tuple[Path, ...]:
    """Where the object has a pod, or templates of pods, whatever its kind."""
    shape = manifest.shape
    if shape is not None:
        return (shape.root,) if shape.model is Pod else ()
    return tuple(_templates(manifest.value, ()))


def _templates(value: Any, steps: tuple[Step, ...]) -> Iterator[Path]:
    """Wherever there is a ``spec`` with containers."""
    if isinstance(value, list):
        for position, item in enumerate(value):
            yield from _templates(item, (*steps, position))
    elif isinstance(value, dict):
        spec = value.get("spec")
        if isinstance(spec, dict) and isinstance(spec.get("containers"), list):
            path = _TemplatePath(path_of(steps))
            path.steps = steps
            yield path
            return
        for key, item in value.items():
            if isinstance(item, dict | list):
                yield from _templates(item, (*steps, key))


def mentions(value: Any) -> tuple[Mention, ...]:
    """The keys in ``value``, at any depth, that look like Usher's."""
    return tuple(_search(value, Path())) if _is_worth_it(value) else ()


def _is_worth_it(value: Any) -> bool:
    """The same question, answered without making a path for every value of every file."""
    pending: list[Any] = [[value]]
    while pending:
        part = pending.pop()
        if type(part) is dict:
            if _worth_a_look(" ".join(part)):
                return True
            part = part.values()
        pending += [item for item in part if type(item) is dict or type(item) is list]
    return False


def _search(value: Any, path: Path) -> Iterator[Mention]:
    if isinstance(value, list):
        for position, item in enumerate(value):
            yield from _search(item, path.at(position))
    elif isinstance(value, dict):
        for key, item in value.items():
            if _worth_a_look(key):
                yield Mention(key, path, item)
            if isinstance(item, dict | list) and key != _UNREAD:
                yield from _search(item, path.child(key))


def inherited_annotations(manifest: Manifest) -> Iterator[Mention]:
    """Find responder annotations outside pod templates, which a tool may copy to pods."""
    found = mentions(manifest.value)
    in_templates = {annotation_path(root) for root in pod_roots(manifest)} if found else set()
    for mention in found:
        if (
            mention.key == RESPONDERS_ANNOTATION
            and mention.parent.lower().endswith("annotations")
            and mention.path not in in_templates
            and isinstance(mention.value, str)
            and not _is_placeholder(mention.value)
        ):
            yield mention


def misplaced(manifest: Manifest, *, mode: str, strict: bool) -> Iterator[Finding]:
    """Findings about responders that are declared where nobody looks for them.

    ``mode`` is where the cluster looks: ``crd``, ``native``, or ``auto`` for not known. ``strict``
    makes errors of unknown fields.
    """
    found = mentions(manifest.value)
    if found:
        roots = pod_roots(manifest)
        yield from _unread(manifest, found, roots, strict=strict)
        for root in roots if mode != "auto" else ():
            yield from _in_the_other_place(manifest, root, mode)


def declared(value: Any, root: Path) -> Iterator[tuple[Path, list[Any]]]:
    """The lists of responders in a pod, or pod template, that can be read."""
    try:
        pod = at(value, root)
    except KeyError:
        return
    native = _member(pod, "spec", FIELD)
    if isinstance(native, list) and native:
        yield root.child(NATIVE), native
    text = _member(pod, "metadata", "annotations", RESPONDERS_ANNOTATION)
    if isinstance(text, str):
        try:
            annotated = load(text.encode())
        except DecodeError:
            return  # a rule tells why
        if isinstance(annotated, list):
            yield annotation_path(root), annotated


def _member(value: Any, *way: str) -> Any:
    """What stands at the end of ``way`` in ``value``; None if there is no such thing."""
    for name in way:
        value = value.get(name) if isinstance(value, dict) else None
    return value


def _in_the_other_place(manifest: Manifest, root: Path, mode: str) -> Iterator[Finding]:
    """A warning where all responders are declared in the place that the cluster does not read."""
    native, annotation = root.child(NATIVE), annotation_path(root)
    paths = [path for path, _ in declared(manifest.value, root)]
    if mode == "crd" and paths == [native]:
        message = f"has no effect: API servers without this field drop it; add {annotation}"
    elif mode == "native" and paths == [annotation]:
        message = f"has no effect: API servers read {native} only; add it"
    else:
        return
    yield finding_at(
        manifest, checks.EFFECTIVE_RESPONDERS, message, paths[0], severity=Severity.WARNING
    )


def _unread(
    manifest: Manifest, found: tuple[Mention, ...], roots: tuple[Path, ...], *, strict: bool
) -> Iterator[Finding]:
    """About those of the mentions ``found`` that stand where nobody reads them."""
    paths = {mention.path for mention in found}
    right = {annotation_path(root) for root in roots} | {root.child(NATIVE) for root in roots}
    for mention in found:
        if mention.path in right:
            continue
        if _is_slip(mention, roots):
            severity = Severity.ERROR if strict and not mention.is_annotation else Severity.WARNING
            meant = RESPONDERS_ANNOTATION if mention.is_annotation else FIELD
            message = f"has no effect: nobody reads this; did you mean '{meant}'?"
            yield finding_at(
                manifest, checks.KNOWN_FIELDS, message, mention.path, severity=severity
            )
        elif mention.key in (RESPONDERS_ANNOTATION, FIELD):
            yield from _elsewhere(manifest, mention, roots, in_pods=bool(paths & right))
        elif _is_unknown(manifest, mention):
            names = [name.removeprefix(ANNOTATION_PREFIX) for name in _ANNOTATIONS]
            hint = nearest(mention.key.removeprefix(ANNOTATION_PREFIX), names)
            message = f"has no effect: Usher has no such annotation{hint}"
            yield finding_at(
                manifest, checks.KNOWN_FIELDS, message, mention.path, severity=Severity.WARNING
            )


def _is_slip(mention: Mention, roots: tuple[Path, ...]) -> bool:
    """Whether somebody wanted to list responders, and has mistyped the key."""
    key = mention.key
    if key in (RESPONDERS_ANNOTATION, FIELD, *_ANNOTATIONS):
        return False
    if mention.is_annotation:
        return _is_alike(key, RESPONDERS_ANNOTATION)
    in_pod = any(mention.parent == root.child("spec") for root in roots)
    return _is_alike(key, FIELD) or (in_pod and "respond" in key.lower())


def _is_alike(key: str, name: str) -> bool:
    return SequenceMatcher(None, key.lower(), name.lower()).ratio() >= _ALIKE


def _is_unknown(manifest: Manifest, mention: Mention) -> bool:
    return (
        mention.is_annotation
        and mention.key.startswith(ANNOTATION_PREFIX)
        and mention.key not in _ANNOTATIONS
        and manifest.name.kind != _LEASE
    )


def _elsewhere(
    manifest: Manifest, mention: Mention, roots: tuple[Path, ...], *, in_pods: bool
) -> Iterator[Finding]:
    """About responders that stand where no pod is; nothing if a pod of the object has some, too."""
    if in_pods:
        return
    severity = Severity.WARNING
    if roots:
        root = roots[0]
        place = annotation_path(root) if mention.key != FIELD else root.child(NATIVE)
        message = f"has no effect here: only pods are asked for responders; move it to {place}"
    elif mention.parent == "metadata.annotations" or mention.parent in ("", "spec"):
        # Perhaps an operator passes it on, or something sets it on every object of a release.
        severity = Severity.NOTE
        message = "has no effect by itself: only pods are asked for responders"
    else:
        return  # a template of pods that looks like none: whoever made the kind knows
    yield finding_at(
        manifest, checks.EFFECTIVE_RESPONDERS, message, mention.path, severity=severity
    )


def at(value: Any, path: Path) -> Mapping[str, Any]:
    """What stands at ``path`` in ``value``, a path that :func:`pod_roots` has found."""
    for step in path.steps if isinstance(path, _TemplatePath) else filter(None, path.split(".")):
        value = value[step]
    found: Mapping[str, Any] = value
    return found
