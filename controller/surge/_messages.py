"""The status messages that are not worth a write of their own, because another follows at once."""

from typing import Final

REPLACED_MESSAGE: Final = "a replacement is ready, and the pod is deleted"
"""It is written with the turn's completion."""
INTERIM_MESSAGES: Final = ("started", REPLACED_MESSAGE)
"""The first is the SDK's own."""
