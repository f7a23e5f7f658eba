"""The second cause of a 404 for the eviction API, for every message that advises the CRDs."""

from typing import Final

from rules.model.api import GROUP

HIDDEN_CRDS: Final = (
    f"If the CRDs are installed, Kubernetes may serve another version of {GROUP}, which hides them"
)
