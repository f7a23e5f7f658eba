"""The Kubernetes Events of the surge responder. Pure."""

from collections.abc import Iterator

from cluster.event import Event
from controller.add_ons.surge.model import Replacement, ReplacementPhase, ReplacementProblem, Surge
from drain.objects.key import Key


def replacement_events(
    before: Surge | None, after: Surge | None
) -> Iterator[tuple[Replacement, Event]]:
    """Yield an Event for each replacement that has newly started, become ready or been kept."""
    phases = {each.pod: each.phase for each in before.replacements} if before else {}
    held = {each.pod for each in before.replacements if each.held_since} if before else set()
    for each in after.replacements if after else ():
        if each.phase is ReplacementPhase.SURPLUS and each.held_since and each.pod not in held:
            message = f"Keeping the extra pod {each.name} while a wait policy or a PDB needs it."
            yield each, Event("ReplacementKept", message)
        if each.phase is phases.get(each.pod):
            continue
        if each.phase is ReplacementPhase.ADDING and each.pod not in phases:
            message = f"Adding a replica to replace pod {each.name}."
            yield each, Event("ReplacingPod", message)
        elif each.phase is ReplacementPhase.LEAVING:
            message = f"A replacement is ready; removing pod {each.name}."
            yield each, Event("ReplacementReady", message)


def describe_kept_replicas(deployment: Key, count: int) -> str:
    replicas = "an extra replica" if count == 1 else f"{count} extra replicas"
    return (
        f"surge keeps {replicas}, because a scale-down during the rollout would delete a working "
        "pod; if the rollout cannot finish, run: "
        f"kubectl rollout undo -n {deployment.namespace} deployment/{deployment.name}"
    )


def kept_replicas_event(deployment: Key, count: int, *, is_blocking: bool) -> Event:
    """Return the Event for replicas that a rollout keeps. It is a Warning if a drain waits."""
    subject = "A drain waits while" if is_blocking else "For now,"
    message = f"{subject} {describe_kept_replicas(deployment, count)}"
    return Event("ReplicaKeptForRollout", message, is_warning=is_blocking)


def replicas_ownership_event(manager: str) -> Event:
    """Return the Event that warns of a later server-side apply conflict."""
    message = (
        f"Scaling took spec.replicas from field manager {manager}. Its next server-side apply that "
        "changes the field needs --force-conflicts. Set surge.releaseReplicas to avoid this."
    )
    return Event("ReplicasOwnershipTaken", message, is_warning=True)


def no_replacement_event(trouble: ReplacementProblem) -> Event:
    """Return the Event for a pod that goes to the next responder without a replacement."""
    message = f"Giving up, so the pod goes to the next responder: {trouble.message}"
    return Event("NoReplacement", message, is_warning=True)
