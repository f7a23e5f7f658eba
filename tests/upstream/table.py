"""What must happen to a busy pod, with Usher's controller and beside the upstream one.

test_predictions.py compares the commands' predictions with this table without a cluster. The
end-to-end tests compare both the predictions and the pods with it.
"""

from enum import StrEnum
from typing import NamedTuple

from rules.model.policies import WAIT_RESPONDER
from tests.gate.scene import FIRST

BUSY = {"atMost": "4h", "while": {"matchLabels": {"busy": "true"}}}
DEADLINE = ("--deadline", "15s")
THEN_EVICT = (*DEADLINE, "--then-evict")


class Fate(StrEnum):
    """What ``usher evict`` does with the pod."""

    EVICTED = "evicted"
    """Nothing holds it."""
    HELD = "held"
    """It stays until its policy, its responders and the pause let it go."""
    KEPT = "kept"
    """It is held, the deadline passes, and it stays."""
    FORCED = "forced"
    """It is held, the deadline passes, and it is evicted."""
    REFUSED = "refused"
    """The preflight stops the command, because a request would harm the pod."""
    ERROR = "error"
    """The command rejects a flag."""


class Row(NamedTuple):
    alone: Fate
    beside_upstream: Fate
    finding: str = ""
    """What the preflight names beside the upstream controller."""
    has_policy: bool = False
    responders: tuple[str, ...] = ()
    is_annotated: bool = False
    """Whether the pod lists its responders in the annotation, and not in its spec."""
    flags: tuple[str, ...] = ()
    is_paused: bool = False

    def fate(self, *, has_upstream):
        return self.beside_upstream if has_upstream else self.alone

    def drain_outcome(self, *, has_upstream):
        """What ``kubectl drain`` does with the pod, in the words of ``usher check``."""
        if self.is_paused and (self.has_policy or self.responders):
            return "blocked"
        has_responders = self.responders and not (self.is_annotated and has_upstream)
        return "held" if self.has_policy or has_responders else "evicted"


EVICTED, HELD, KEPT, FORCED, REFUSED, ERROR = Fate
ONE = (FIRST,)
TABLE = {
    "unprotected": Row(EVICTED, EVICTED),
    "policy": Row(HELD, HELD, "upstream-backoff", has_policy=True),
    "responder": Row(HELD, HELD, responders=ONE),
    "responder in the annotation": Row(
        HELD, EVICTED, "misplaced-responders", responders=ONE, is_annotated=True
    ),
    "policy and responder": Row(
        HELD, REFUSED, "upstream-skips-wait", has_policy=True, responders=ONE
    ),
    "policy and responder, after the remedy": Row(
        HELD, HELD, has_policy=True, responders=(WAIT_RESPONDER, FIRST)
    ),
    "--deadline, policy": Row(KEPT, ERROR, has_policy=True, flags=DEADLINE),
    "--deadline, responder": Row(KEPT, ERROR, responders=ONE, flags=DEADLINE),
    "--then-evict, policy": Row(FORCED, ERROR, has_policy=True, flags=THEN_EVICT),
    "--then-evict, responder": Row(FORCED, ERROR, responders=ONE, flags=THEN_EVICT),
    "--grace-period": Row(EVICTED, ERROR, flags=("--grace-period", "1")),
    "pause, unprotected": Row(HELD, HELD, is_paused=True),
    "pause, policy": Row(HELD, HELD, "paused", has_policy=True, is_paused=True),
    "pause, responder": Row(HELD, REFUSED, "paused", responders=ONE, is_paused=True),
}
