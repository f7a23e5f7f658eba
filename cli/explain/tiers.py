"""The sections in which ``usher explain`` lists its entries."""

from typing import Final

HEADINGS: Final = {
    "built-in": "Built-in rules",
    "guard": "Guards",
    "mutation": "Mutations",
    "check": "Checks of 'usher validate'",
    "reason": "Reasons of 'usher drain'",
    "finding": "Findings of 'usher check'",
}


INTRODUCTIONS: Final = {
    "built-in": "Validation of Kubernetes' and Usher's fields. They always deny.",
    "guard": "Usher's own. The flag --enforce sets each to deny, warn, audit or off.",
    "mutation": "Changes that /mutate makes before validation. The flag --mutations selects them.",
    "check": "Problems in a file that no rule covers. The webhook repeats the warnings about "
    "ineffective policies and workloads.",
    "reason": "Why a pod is skipped (leave), cannot be evicted now (block), aborts the drain "
    "(refuse), or causes a warning (warn).",
}
