"""The ``@responder`` decorator, which binds a handler and its undo hooks to a responder name."""

from collections.abc import Callable

from usher_responder._generators import refuse_generator_function
from usher_responder._turn import Work


class Responder:
    """A named handler and its undo hooks. Create one with :func:`responder`."""

    def __init__(self, name: str, work: Work) -> None:
        domain, slash, key = name.partition("/")
        if not (domain and slash and key) or "/" in key:
            raise ValueError(
                f"invalid responder name {name!r}: use <domain>/<name>, such as db.acme.io/failover"
            )
        refuse_generator_function(work)
        self.name = name
        self.work = work
        self.undo: Work | None = None
        self.undo_completed: Work | None = None

    def on_cancel(self, undo: Work) -> Work:
        """Register a hook for an eviction that is withdrawn or misses its deadline during the turn.

        The hook runs after the handler has stopped. It does not run when a turn times out,
        because the next responder may be working on the pod. It can run again after a restart.
        """
        refuse_generator_function(undo)
        self.undo = undo
        return undo

    def on_pod_stays(self, undo: Work) -> Work:
        """Register a hook for an eviction that is withdrawn or misses its deadline after the turn.

        Use it to put the pod back into service. It can run again after a restart.
        """
        refuse_generator_function(undo)
        self.undo_completed = undo
        return undo


def responder(name: str) -> Callable[[Work], Responder]:
    """Turn a function into a responder. The function is called with a :class:`Turn` for each pod.

    Returning or raising :class:`GiveUp` completes the turn. After any other exception, and after a
    restart, the function is called again, so it must be idempotent. A plain ``def`` runs in a
    thread. A function that contains ``yield`` raises TypeError.

    ``name`` is the ``<domain>/<name>`` that pods declare. Any other form raises ValueError.
    """
    return lambda work: Responder(name, work)
