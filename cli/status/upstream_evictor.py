"""Read the status message of Kubernetes' own evictor. No I/O.

It quotes the answer to the evictor's last call, which may be 10 minutes old.
Source: pkg/controller/imperativeevictionresponder of Kubernetes 1.38.0-rc.0.
"""

import re
from typing import Final

from rules.model.lifecycle.progress import AWAITING_RETRY_MESSAGE

AWAITING_EVICTOR: Final = (
    "The gate denied the last call of Kubernetes' own evictor, which can take up to 10 minutes to "
    "call again."
)
_find_gate_denial: Final = re.compile(
    r'subresource failed \(attempts=[0-9]+\): admission webhook "[a-z.]*gate\.usher\.dev" denied'
).search


def cause_after_denial(message: str) -> str:
    """Return what the eviction waits for if ``message`` quotes a denial by the gate, else ""."""
    if not _find_gate_denial(message):
        return ""
    return AWAITING_RETRY_MESSAGE if AWAITING_RETRY_MESSAGE in message else AWAITING_EVICTOR
