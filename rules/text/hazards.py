"""The short warnings in remedies, and the explanations that a report prints once below them.

A restart follows its action. A step that releases pods or can lose data has its condition in front.
A restart skips only policies and responders, so a report explains it only for pods that have one.
"""

import re
from collections.abc import Collection
from typing import Final, NamedTuple

RESTARTS: Final = "(restarts the pods)"
AT_A_SAFE_TIME: Final = "at a safe time"
"""The warning of a restart, for an action that already says that it stops a pod."""
IF_IT_CAN_RUN_TWICE: Final = "if it can run twice"
IF_IT_MAY_LOSE_A_POD: Final = "if the workload may lose a pod"
IF_IT_MAY_GO_DOWN: Final = "if the workload may go down"
TEMPLATE_DOCS: Final = "docs/concepts.md#changing-a-pod-template"
SURGE_DOCS: Final = "docs/surge.md#opt-out"
BEFORE_SURGE: Final = f"first opt out the workloads that must never run twice ({SURGE_DOCS}), then"
"""Precedes advice to enable surge, which ``keepAvailable`` then uses for every single replica."""


class Hazard(NamedTuple):
    label: str
    warnings: tuple[str, ...]
    """The words by which a remedy warns of it."""
    explanation: str


_RESTART: Final = Hazard(
    "Restarting pods:",
    (RESTARTS, AT_A_SAFE_TIME),
    "a restart is not an eviction, so it waits for no policy and runs no responder. Choose a time "
    f"when the pods can stop. See {TEMPLATE_DOCS}.",
)
_SURGE: Final = Hazard(
    "Running twice:",
    (IF_IT_CAN_RUN_TWICE, BEFORE_SURGE),
    "with surge or a second replica, two pods run at once. If both write the same data, they can "
    f"corrupt it. For surge, see {SURGE_DOCS}.",
)
_RELAXED_PDB: Final = Hazard(
    "Relaxing a PDB:",
    (IF_IT_MAY_LOSE_A_POD, IF_IT_MAY_GO_DOWN),
    "once the PDB allows it, a waiting drain evicts a pod, so the workload can go down or lose its "
    "quorum. See docs/concepts.md#relaxing-a-pdb.",
)


def find_hazards(
    remedies: Collection[str], of_protected: Collection[str] | None = None
) -> list[Hazard]:
    """Return each hazard that one of ``remedies`` warns of, once.

    ``of_protected`` are those of them that concern a pod with a policy or a responder, if known.
    """
    restarting = remedies if of_protected is None else of_protected
    relevant = ((_RESTART, restarting), (_SURGE, remedies), (_RELAXED_PDB, remedies))
    return [
        hazard
        for hazard, texts in relevant
        if any(warning in text for warning in hazard.warnings for text in texts)
    ]


def link_restarts(markdown: str) -> str:
    """Link each warning of a restart, in a generated page of the manual, to its explanation."""
    target = TEMPLATE_DOCS.removeprefix("docs/")
    return re.sub(r"\((restarts\s+the\s+pods)\)", rf"([\1]({target}))", markdown)
