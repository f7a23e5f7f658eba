"""Denies a policy whose responders this installation would add to no pod.

Its pods would be evicted without them, and a warning does not stop an automated apply.
"""

from typing import Final

from rules.evaluate import EnforcementPolicy
from rules.field import FieldError, Path, forbidden
from rules.model.policies import AnyPolicy
from rules.model.request import Request

_DETAIL: Final = (
    "would have no effect, because the webhook that adds responders to pods is off; ask the "
    "administrator to set the chart value registration.pods.policies=true, and apply the policy "
    "once Usher's rollout has finished"
)


def ignored_responders(request: Request, policy: EnforcementPolicy) -> FieldError | None:
    """Return the error that denies a write that sets or changes such responders.

    The controller is exempt: it can get its new settings before every webhook replica has them.
    """
    new, old, installation = request.object, request.old_object, policy.installation
    if installation.pod_policies or installation.is_offline or policy.audit_only:
        return None
    if not isinstance(new, AnyPolicy) or not new.spec.responders:
        return None
    if isinstance(old, AnyPolicy) and old.spec.responders == new.spec.responders:
        return None
    if request.user is not None and request.user.name in policy.controllers:
        return None
    return forbidden(Path("spec.responders"), _DETAIL)
