"""A responder that survives every node failure: ``python -m ... KUBECONFIG DIRECTORY``.

For each turn that it finishes, it writes the time to a file with the pod's UID as its name.
"""

import sys
import time
from pathlib import Path

from usher_responder import responder, run

LIVE = "db.acme.io/failover"
_WORK_SECONDS = 5


@responder(LIVE)
def fail_over(turn):
    time.sleep(_WORK_SECONDS)
    Path(sys.argv[2], turn.pod.uid).write_text(str(time.time()), encoding="utf-8")


if __name__ == "__main__":
    run(fail_over, kubeconfig=sys.argv[1])
