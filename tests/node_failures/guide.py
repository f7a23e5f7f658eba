"""The values of docs/node-health.md. All durations are divided by four, Kubernetes' default too."""

import yaml

from rules.text.times import duration_seconds
from tests.docs.answer import Answer

_SPEEDUP = 4
_POD_SPEC, _VALUES = map(yaml.safe_load, Answer("node-health.md", "Enable it").blocks("yaml"))
_NODE_HEALTH = _VALUES["controller"]["nodeHealth"]

DEFAULT_SECONDS = 300 // _SPEEDUP
LEAD_SECONDS = int(duration_seconds(_NODE_HEALTH["lead"])) // _SPEEDUP
VALUES = {"controller.nodeHealth": _NODE_HEALTH | {"lead": f"{LEAD_SECONDS}s"}}
TOLERATIONS = [
    each | {"tolerationSeconds": each["tolerationSeconds"] // _SPEEDUP}
    for each in _POD_SPEC["tolerations"]
]
"""For pods with responders."""
