"""Write a responder for ``lifecycle.k8s.io`` evictions.

A responder prepares a pod for eviction: it fails over a database, drains a proxy or saves a
checkpoint. A complete responder::

    from datetime import timedelta
    from usher_responder import Turn, responder, run

    @responder("db.acme.io/failover")
    async def fail_over(turn: Turn) -> None:
        await turn.report(f"promoting a replica of {turn.pod.name}", expected=timedelta(minutes=2))
        ...  # returning completes the turn

    if __name__ == "__main__":
        run(fail_over)
"""

from importlib import import_module
from typing import TYPE_CHECKING

from usher_responder._responder import Responder, responder
from usher_responder._runner import respond, run
from usher_responder._turn import GiveUp, Turn
from usher_responder.protocol import Pod, PodDetails

__all__ = [
    "GiveUp",
    "Pod",
    "PodDetails",
    "Responder",
    "Turn",
    "connect",
    "respond",
    "responder",
    "run",
]

if TYPE_CHECKING:
    from usher_responder._connection import connect
else:

    def __getattr__(name: str) -> object:
        """Import the names that need kubernetes-asyncio on first use."""
        if name == "connect":
            return import_module("usher_responder._connection").connect
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
