"""Turn a manifest into an admission request, run the rules, and collect the findings."""

import dataclasses
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Final

from msgspec.structs import replace

from cli.manifests.objects import Manifest
from cli.manifests.stored import NoSingleMatch, StoredObjects
from cli.patching import PatchError, PatchType
from cli.rbac.authorizer import Authorizer
from cli.validation import checks
from cli.validation._carried import carried_findings
from cli.validation._effects import effect_findings, null_findings, unknown_field_finding
from cli.validation._yaml_flaws import yaml_flaw_findings
from cli.validation.findings import DocumentReport, Finding, Severity
from cli.validation.kinds import check_kind
from cli.validation.reporting import (
    field_finding,
    field_input_error,
    field_warning,
    manifest_report,
)
from cli.validation.responder_declarations import (
    declared_responders,
    find_misplaced,
    find_responder_like_keys,
    pod_at_path,
    pod_template_paths,
)
from cli.validation.skipped_guards import NEEDS, RBAC, USER
from cli.validation.stored_status import validate_stored_status
from cli.validation.suppressions import suppress
from rules._wait.table import is_duration
from rules.api import RESPONDERS_ANNOTATION, Eviction, EvictionRequest, EvictionResponder, Pod
from rules.decode import DecodeError, KindSchema, decode_model, decode_object, unknown_fields
from rules.evaluate import Policy, Validation, Violation
from rules.facts import NO_FACTS
from rules.field import Path
from rules.mutations import fill_target_uid
from rules.pod.responder_lists import annotation_path
from rules.policies import AnyPolicy
from rules.request import Operation, Request, User, ValidatedObject
from rules.rule import Enforcement

SEVERITIES: Final = {
    Enforcement.DENY: Severity.ERROR,
    Enforcement.WARN: Severity.WARNING,
    Enforcement.AUDIT: Severity.NOTE,
}
_NOTHING_STORED: Final = StoredObjects(())
_UID: Final = "spec.target.pod.uid"


@dataclass(frozen=True, slots=True, kw_only=True)
class ValidationSettings:
    now: datetime
    policy: Policy = Policy()
    operation: Operation | None = None
    """If None, objects in ``stored`` are validated as UPDATE and the rest as CREATE."""
    subresource: str = ""
    user: User | None = None
    """The user who writes, if known."""
    authorizer: Authorizer | None = None
    """Evaluates the permissions of ``user``, if RBAC manifests were given."""
    namespace: str = ""
    """The namespace of objects that do not specify one."""
    is_namespace_given: bool = False
    """Whether to report objects in other namespaces, which kubectl's flag rejects."""
    mode: str = "auto"
    strict: bool = False
    stored: StoredObjects = _NOTHING_STORED
    standing: bool = False
    """Validate objects as stored, including their status, instead of as writes."""
    patch: PatchType | None = None
    """The patch type of the input, or None for whole objects."""
    field_manager: str = ""
    """The field manager for server-side apply."""
    fills_uids: bool = False
    """Whether the target cluster runs the mutation that fills in target UIDs."""
    has_final_variables: bool = False
    """Whether it is known that nothing replaces a ``${var}`` that is still in the object."""

    @property
    def identity_flags(self) -> list[str]:
        """Which of --as and --rbac are in effect."""
        return [flag for flag, value in ((USER, self.user), (RBAC, self.authorizer)) if value]


def report_malformed(manifest: Manifest) -> DocumentReport:
    """Report an object's parsing and type errors, without running the rules."""
    return manifest_report(manifest, _decode_manifest(manifest)[1])


def validate_manifest(
    manifest: Manifest, terms: ValidationSettings, *, alone: bool
) -> DocumentReport:
    """Run the admission rules on a manifest. ``alone`` means that it is the only one given."""
    try:
        if terms.patch is not None and not manifest.problems:
            # Schemas take longer to load than a manifest takes to validate.
            from cli.patching.manifest import apply_patch  # noqa: PLC0415

            manifest = apply_patch(
                manifest, terms.stored, terms.patch, terms.field_manager, terms.subresource
            )
        return _validate(manifest, terms, alone=alone)
    except NoSingleMatch as error:
        finding = field_input_error(manifest, checks.STORED_OBJECT, str(error))
    except PatchError as error:
        finding = field_input_error(manifest, checks.FITTING_PATCH, str(error))
    return manifest_report(manifest, [finding])


def _validate(manifest: Manifest, settings: ValidationSettings, *, alone: bool) -> DocumentReport:
    """Validate a complete or already patched manifest. Raises NoSingleMatch."""
    new, findings = _decode_manifest(manifest)
    if settings.is_namespace_given and manifest.name.namespace not in ("", settings.namespace):
        message = f"must be '{settings.namespace}' to match --namespace"
        path = Path("metadata.namespace")
        findings.append(field_input_error(manifest, checks.GIVEN_NAMESPACE, message, path))
    if findings:
        return manifest_report(manifest, findings)
    if manifest.kind_schema is None:
        return _validate_unknown_kind(manifest, settings)
    if settings.subresource and manifest.kind_schema.model is Pod:
        return manifest_report(manifest, (), skipped=True)
    stored = settings.stored.find(manifest, alone=alone)
    if stored is None and (settings.operation == Operation.UPDATE or settings.subresource):
        raise NoSingleMatch(f"--old must contain the object to update: {manifest.name}")
    if stored is not None and not stored.sound:
        return manifest_report(manifest, [])
    return _validate_known_kind(manifest, new, stored.manifest if stored else None, settings)


def _validate_known_kind(
    manifest: Manifest,
    new: ValidatedObject | None,
    old: Manifest | None,
    settings: ValidationSettings,
) -> DocumentReport:
    schema = manifest.kind_schema
    assert schema is not None  # noqa: S101 - checked by the caller
    findings = list(yaml_flaw_findings(manifest))
    if settings.operation != Operation.DELETE:
        findings += _unknown_fields(manifest, schema, strict=settings.strict)
        findings += find_misplaced(manifest, mode=settings.mode, strict=settings.strict)
        if new is not None and not settings.subresource:
            findings += effect_findings(manifest, new, schema.root)
        if isinstance(new, AnyPolicy) and settings.patch is None:  # a patch's null removes a field
            findings += null_findings(manifest, manifest.value.get("spec"), Path("spec"))
    unanswered: tuple[str, ...] = ()
    if new is not None and (schema.model is not Pod or old is not None or _has_responders(new)):
        request = _admission_request(manifest, new, old, schema, settings)
        violations, unanswered = _run_rules(request, settings)
        findings += (_to_finding(manifest, each, request, settings) for each in violations)
    findings = list(suppress(manifest, findings))
    ignores_status = _has_unvalidated_status(new, settings)
    return manifest_report(manifest, findings, unanswered=unanswered, ignores_status=ignores_status)


def _validate_unknown_kind(manifest: Manifest, settings: ValidationSettings) -> DocumentReport:
    """Validate the pod templates and responder annotations in other kinds, such as CRs."""
    findings = list(yaml_flaw_findings(manifest))
    findings += find_misplaced(manifest, mode=settings.mode, strict=settings.strict)
    if not isinstance(manifest.value, dict | list):  # an encrypted file, or an HTTP error page
        message = "skipped: a manifest is an object, not a single value"
        findings.append(field_warning(manifest, checks.JSON_VALUES, message))
    is_validated = False
    for root in pod_template_paths(manifest) if find_responder_like_keys(manifest.value) else ():
        try:
            pod = decode_model(Pod, pod_at_path(manifest.value, root), root)
        except DecodeError as error:
            findings.append(_type_error_finding(manifest, error))
            continue
        if _has_responders(pod) and not settings.subresource:
            is_validated = True
            schema = KindSchema(Pod, root)
            findings += _unknown_fields(manifest, schema, strict=settings.strict)
            findings += effect_findings(manifest, pod, root)
            request = _admission_request(manifest, pod, None, schema, settings)
            violations, _ = _run_rules(request, settings)
            findings += (_to_finding(manifest, each, request, settings) for each in violations)
    if not settings.subresource:
        carried = list(
            carried_findings(
                manifest,
                validate_object=lambda each: _validate(
                    each, _for_other_objects(settings), alone=False
                ),
                validate_annotation=partial(_annotation_findings, manifest, settings),
                has_final_variables=settings.has_final_variables,
            )
        )
        is_validated = is_validated or any(each.severity != Severity.NOTE for each in carried)
        findings += carried
    return manifest_report(manifest, list(suppress(manifest, findings)), skipped=not is_validated)


def _for_other_objects(settings: ValidationSettings) -> ValidationSettings:
    """Drop what only applies to the selected objects: ``--old``, ``--namespace`` and ``--as``."""
    return dataclasses.replace(
        settings, operation=None, stored=_NOTHING_STORED, is_namespace_given=False, user=None
    )


def _annotation_findings(
    manifest: Manifest, settings: ValidationSettings, field: Path, annotation: str
) -> Iterator[Finding]:
    """Validate a responder annotation as if it were on a pod."""
    pod = decode_model(Pod, {"metadata": {"annotations": {RESPONDERS_ANNOTATION: annotation}}})
    root = Path("template")
    request = _admission_request(manifest, pod, None, KindSchema(Pod, root), settings)
    violations, _ = _run_rules(request, settings)
    for violation in violations:
        path = Path(field + violation.error.field.partition(annotation_path(root))[2])
        yield violation_finding(manifest, violation, path)


def _decode_manifest(manifest: Manifest) -> tuple[ValidatedObject | None, list[Finding]]:
    """Decode a manifest if Usher validates its kind, and return the object and any errors."""
    schema = manifest.kind_schema
    flaws = list(yaml_flaw_findings(manifest))
    if any(flaw.broken for flaw in flaws):
        return None, flaws
    if schema is None:
        return None, list(check_kind(manifest))
    try:
        return decode_object(schema, manifest.value), []
    except DecodeError as error:
        return None, [_type_error_finding(manifest, error)]


def _type_error_finding(manifest: Manifest, error: DecodeError) -> Finding:
    hint = ""
    if RESPONDERS_ANNOTATION in error.path:
        hint = ' that holds the list as JSON: \'[{"name": …, "priority": …}]\''
    elif is_duration(error.path):
        hint = " with a unit, such as 90s, 30m or 4h"
    elif error.path.startswith("spec.wait.windows[") and error.path.endswith("].from"):
        hint = ' of the form HH:MM, such as "02:00"'
    elif "string" in error.detail:
        hint = "; put values such as numbers, yes and no in quotes"
    return field_input_error(manifest, checks.FIELD_TYPES, error.detail + hint, error.path)


def _has_responders(decoded: ValidatedObject) -> bool:
    """Whether a pod declares responders, in its spec or in the annotation."""
    return isinstance(decoded, Pod) and bool(
        decoded.spec.eviction_responders or RESPONDERS_ANNOTATION in decoded.metadata.annotations
    )


def _unknown_fields(manifest: Manifest, schema: KindSchema, *, strict: bool) -> Iterator[Finding]:
    """Report unknown fields. In a pod, only the responders are checked."""
    paths: list[Path] = []
    if schema.model is Pod:
        for path, responders in declared_responders(manifest.value, schema.root):
            for position, responder in enumerate(responders):
                paths += unknown_fields(EvictionResponder, responder, path.at(position))
    else:
        paths += unknown_fields(schema.model, manifest.value)
    for path in paths:
        yield unknown_field_finding(manifest, path, strict=strict)


def _admission_request(
    manifest: Manifest,
    new: ValidatedObject,
    old: Manifest | None,
    schema: KindSchema,
    settings: ValidationSettings,
) -> Request:
    stored = decode_object(schema, old.value) if old is not None else None
    stored_namespace = old.name.namespace if old is not None else ""
    namespace = manifest.name.namespace or stored_namespace or settings.namespace
    if not schema.root:
        new = _with_default_namespace(new, namespace)
        stored = _with_default_namespace(stored, namespace) if stored is not None else None
    is_delete = settings.operation == Operation.DELETE
    written = Operation.CREATE if old is None else Operation.UPDATE
    return Request(
        operation=Operation.DELETE if is_delete else written,
        now=settings.now,
        object=None if is_delete else new,
        old_object=new if is_delete else stored,
        subresource=settings.subresource,
        name=manifest.name.name,
        namespace=namespace,
        root=schema.root,
        user=settings.user,
    )


def _with_default_namespace(decoded: ValidatedObject, namespace: str) -> ValidatedObject:
    """Default the object's namespace, as the API server does from the request URL."""
    if not namespace or decoded.metadata.namespace:
        return decoded
    return replace(decoded, metadata=replace(decoded.metadata, namespace=namespace))


def _run_rules(
    request: Request, settings: ValidationSettings
) -> tuple[list[Violation], tuple[str, ...]]:
    """Return the violations, and the guards that were skipped for lack of cluster state."""
    validation = Validation(request, settings.policy)
    facts = NO_FACTS
    if settings.user is not None and settings.authorizer is not None:
        facts = settings.authorizer.check_permissions(settings.user, validation.needed_lookups())
    verdict = validation.verdict(facts)
    if not settings.standing:
        return list(verdict.violations), verdict.unanswered
    # A stored object has no writer, so identity guards do not apply.
    unanswered = tuple(name for name in verdict.unanswered if USER not in NEEDS[name])
    return [*verdict.violations, *validate_stored_status(request, settings.policy)], unanswered


def violation_finding(manifest: Manifest, violation: Violation, path: Path) -> Finding:
    """Convert a rule violation to a finding at the field ``path``."""
    error, severity = violation.error, SEVERITIES[violation.enforcement]
    return field_finding(
        manifest, violation.rule, error.message, path, severity=severity, type_=error.type
    )


def _to_finding(
    manifest: Manifest, violation: Violation, request: Request, settings: ValidationSettings
) -> Finding:
    error, rule = violation.error, violation.rule
    is_new_request = isinstance(request.object, EvictionRequest) and request.old_object is None
    if settings.fills_uids and is_new_request and error.field == _UID and rule == "required-fields":
        rule, severity = fill_target_uid.MUTATION.name, Severity.NOTE
        message = "not set: Usher fills it in if the pod exists, other API servers refuse this"
        return field_finding(
            manifest, rule, message, error.field, severity=severity, type_=error.type
        )
    return violation_finding(manifest, violation, error.field)


def _has_unvalidated_status(decoded: ValidatedObject | None, settings: ValidationSettings) -> bool:
    """Whether the manifest has a status that the API server would ignore in this operation."""
    if settings.standing or settings.subresource or settings.operation == Operation.DELETE:
        return False
    return isinstance(decoded, Eviction | EvictionRequest) and (
        decoded.status != type(decoded)().status
    )
