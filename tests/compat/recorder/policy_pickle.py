"""Print a pickled ``Policy``, such as a program caches or sends to its worker processes."""

import pickle
import sys

from rules.evaluate import Policy
from rules.rule import Enforcement


def policy():
    return Policy(
        enforcement={"responder-identity": Enforcement.WARN},
        response_budget=3,
        break_glass=frozenset({"on-call"}),
    )


if __name__ == "__main__":
    sys.stdout.buffer.write(pickle.dumps(policy(), protocol=0))  # this protocol writes text
