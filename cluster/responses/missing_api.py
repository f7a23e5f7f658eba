"""What the messages say about a cluster that does not serve ``lifecycle.k8s.io``."""

from typing import Final

from rules.model.api import GROUP

MISSING_API: Final = (
    "does not serve lifecycle.k8s.io, so no responder runs: the gate skips them, or denies their "
    "pods if it started while that API existed. A controller that starts now does not lead, so it "
    "calls no until.httpGet, disables no scale-down and deletes no EvictionHold"
)
"""The rest of a sentence about a cluster that lacks the API."""
HIDDEN_CRDS: Final = (
    f"If the CRDs are installed, Kubernetes may serve another version of {GROUP}, which hides them"
)
"""The second cause of a 404 for the eviction API, for every message that advises the CRDs."""
