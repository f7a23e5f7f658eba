"""Decide when to kill a supervised process and how long to back off. No I/O."""

from typing import Final

_INITIAL_BACKOFF: Final = 10
_MAX_BACKOFF: Final = 300
_BACKOFF_RESET: Final = 600
"""In seconds, as in the kubelet, whose first restart is also immediate. Source: "Container
restarts" in kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle."""

SILENCE: Final = 120
"""Seconds without a successful probe before a process counts as hung. The chart's startup probes
allow as long. A standby controller takes over after 15."""

_MEBI: Final = 1024**2


_THRESHOLD: Final = 0.9
"""Fraction of the memory limit at which to kill. The rest covers kernel memory and growth between
two checks."""
_FASTEST_GROWTH: Final = 160 * 1024**2
"""Bytes per second. Memory that grows faster may reach the limit between two checks."""
_MIN_CHECK_SECONDS: Final = 0.1
_MAX_CHECK_SECONDS: Final = 2.0


def consecutive_crashes(lifetime: float, crashes: int) -> int:
    """Increment the crash count, or reset it to 1 if ``lifetime`` (seconds) was long enough."""
    return 1 if lifetime >= _BACKOFF_RESET else crashes + 1


def restart_delay(crashes: int) -> int:
    """Return the backoff in seconds after this many consecutive crashes."""
    doublings = min(crashes - 2, _MAX_BACKOFF)  # keeps the number small
    return min(int(_INITIAL_BACKOFF * 2**doublings), _MAX_BACKOFF) if crashes > 1 else 0


def kill_reason(silence: float, used: int, limit: float) -> str:
    """Return the reason to kill a running process, or an empty string.

    ``silence`` is the seconds since its last successful probe. ``used`` and ``limit`` are the
    container's memory in bytes.
    """
    if is_out_of_memory(used, limit):
        return (
            f"out of memory: {used // _MEBI} MiB of {int(limit) // _MEBI} MiB in use; raise the "
            "container's resources.limits.memory"
        )
    if silence > SILENCE:
        return f"unresponsive: /livez has failed for {SILENCE} s"
    return ""


def is_out_of_memory(used: int, limit: float) -> bool:
    return used > limit * _THRESHOLD


def seconds_to_next_check(used: int, limit: float) -> float:
    """Return how long memory can go unchecked: the less room is left, the shorter."""
    seconds = (limit * _THRESHOLD - used) / _FASTEST_GROWTH
    return min(max(seconds, _MIN_CHECK_SECONDS), _MAX_CHECK_SECONDS)
