"""Plans a policy's status: the pods that it selects, and whether it protects them as it says."""

from collections.abc import Collection, Iterable, Iterator
from datetime import datetime
from typing import Final, NamedTuple

from rules.field import Path
from rules.model.api import Condition, ConditionStatus
from rules.model.lifecycle.states import condition_of
from rules.model.policies import EFFECTIVE, AnyPolicy, PolicyStatus
from rules.policy.validation import field_and_selector_errors
from rules.policy.wait import validate_wait
from rules.rule_parts.installation import Installation
from rules.text.hazards import RESTARTS, TEMPLATE_DOCS
from rules.text.texts import pluralize, printable, truncate
from rules.warnings.policies import excluded_namespace_warning, policy_warnings

_MAX_MESSAGE: Final = 8192
"""In characters of up to four bytes. A condition's message may have 32 KiB."""


class SelectedPods(NamedTuple):
    """A number of pods that a policy selects, and that are alike."""

    namespace: str
    responders: frozenset[str] | None
    """The names of their responders; None if they have finished or are terminating."""
    number: int = 1


def plan_status(
    policy: AnyPolicy,
    pods: Iterable[SelectedPods],
    installation: Installation,
    now: datetime,
    empty_fields: Collection[Path] = (),
) -> PolicyStatus:
    """Return the status of ``policy``. It equals the stored one if nothing has changed."""
    wanted = {responder.name for responder in policy.spec.responders}
    matched, lacking, excluded = 0, 0, set()
    for namespace, responders, number in pods:
        matched += number
        if responders is not None and namespace in installation.excluded_namespaces:
            excluded.add(namespace)
        elif responders is not None and not wanted <= responders:
            lacking += number
    problems = dict(_problems(policy, installation, empty_fields, sorted(excluded), lacking))
    return PolicyStatus(
        observed_generation=policy.metadata.generation,
        matched_pods=matched,
        pods_without_responders=lacking if wanted else None,
        conditions=(_condition(policy, problems, now),),
    )


def _problems(
    policy: AnyPolicy,
    installation: Installation,
    empty_fields: Collection[Path],
    excluded: Iterable[str],
    lacking: int,
) -> Iterator[tuple[str, str]]:
    """Yield (message, reason) for each problem, with causes before their effects."""
    if error := next(validation_errors(policy), None):
        yield error, "Invalid"
        return
    warnings = (excluded_namespace_warning(policy, namespace) for namespace in excluded)
    for warning in (*policy_warnings(policy, installation, empty_fields), *warnings):
        yield str(warning), warning.reason
    if lacking:
        message = (
            f"spec.responders: missing from {pluralize(lacking, 'pod')}; only new pods get "
            "responders, so recreate the others, for example with 'kubectl rollout restart' "
            f"{RESTARTS}; see {TEMPLATE_DOCS}"
        )
        yield message, "PodsWithoutResponders"


def validation_errors(policy: AnyPolicy) -> Iterator[str]:
    """The errors of a policy that was stored while the webhook was unavailable."""
    spec = policy.spec
    yield from map(str, field_and_selector_errors(spec))
    if spec.wait is not None:
        yield from map(str, validate_wait(spec.wait))


def _condition(policy: AnyPolicy, problems: dict[str, str], now: datetime) -> Condition:
    status = ConditionStatus.FALSE if problems else ConditionStatus.TRUE
    stored = condition_of(policy.status.conditions, EFFECTIVE)
    since = stored.last_transition_time if stored and stored.status == status else None
    return Condition(
        type=EFFECTIVE,
        status=status,
        observed_generation=policy.metadata.generation,
        last_transition_time=since or now.replace(microsecond=0),
        reason=next(iter(problems.values()), EFFECTIVE),
        message=truncate("\n".join(map(printable, problems)), _MAX_MESSAGE),
    )
