"""Find Evictions and EvictionRequests that set TargetEvicted while their pod still runs.

Tools shut nodes down based on that condition, and a stored object may predate the guard.
"""

from collections.abc import Iterator

from msgspec.structs import replace

from cli.manifests.objects import Manifest
from cli.validation.objects.admission import ValidationSettings, violation_finding
from cli.validation.report.findings import Finding
from rules.evaluate import Validation
from rules.guards import target_truth
from rules.model.api import ConditionType, Eviction, EvictionRequest
from rules.model.decode import DecodeError, decode_object
from rules.model.facts import Facts, NamedPod, PodsByNameAndUid
from rules.model.lifecycle.states import is_condition_true
from rules.model.request import STATUS, Operation, Request


def reported_evicted_uid(manifest: Manifest) -> str:
    """Return the target pod's UID if the manifest's TargetEvicted condition is True, or ""."""
    claim = _decode_eviction_or_request(manifest)
    if claim is None or not is_condition_true(
        claim.status.conditions, ConditionType.TARGET_EVICTED
    ):
        return ""
    return claim.spec.target.pod.uid if claim.spec.target.pod is not None else ""


def check_target_evicted(
    manifest: Manifest, pod: NamedPod, settings: ValidationSettings
) -> Iterator[Finding]:
    """Yield a finding if the manifest reports TargetEvicted while ``pod`` is still running."""
    claim = _decode_eviction_or_request(manifest)
    if claim is None:
        return
    # The target-truth guard checks the transition to True, so simulate that transition.
    request = Request(
        operation=Operation.UPDATE,
        now=settings.now,
        object=claim,
        old_object=replace(claim, status=replace(claim.status, conditions=())),
        subresource=STATUS,
        name=manifest.name.name,
        namespace=manifest.name.namespace,
    )
    validation = Validation(request, settings.policy)
    facts = Facts(dict.fromkeys(validation.needed_lookups(), PodsByNameAndUid(bearer=pod)))
    for violation in validation.verdict(facts).violations:
        if violation.rule == target_truth.RULE.name:
            yield violation_finding(manifest, violation, violation.error.field)


def _decode_eviction_or_request(manifest: Manifest) -> Eviction | EvictionRequest | None:
    if manifest.kind_schema is None:
        return None
    try:
        found = decode_object(manifest.kind_schema, manifest.value)
    except DecodeError:  # the validation has reported it
        return None
    return found if isinstance(found, Eviction | EvictionRequest) else None
