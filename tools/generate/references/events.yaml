# The text of docs/events.md. `make docs` fails unless it names exactly the reasons in the source.
- title: Holds
  text: These Events are on the pod.
  events:
    EvictionHeld: The gate has begun to hold the pod.
    EvictionAdmitted: >-
      The hold has ended. If surge is the pod's only responder, this Event is missing: surge deletes
      the pod, or records `NoReplacement`.
    EvictionWaitExpired: A policy's `atMost` has ended the hold.
    EvictionWaitSkipped: The pod is evicted although a policy's condition is unmet.
    EvictionQueued: The pod's responders cannot start until its [PDB allows a disruption](responders.md#responders-and-pdbs).
    EvictionWithdrawn: The drain was [abandoned](policies.md#when-a-drain-is-abandoned).
    LeftUnprepared: The pod has [left unprepared](troubleshooting.md#which-pods-went-unprepared).
    ScaleDownDelayed: A policy makes [cluster-autoscaler's attempts](drain-tools.md#cluster-autoscaler) fail.
    EvictionGateError: The gate could not read or write an object.
    EvictionControllerError: The controller could not read or write an object.
- title: Responders
  text: These Events are on the pod, and most are on its Eviction too.
  events:
    ResponderActive: A responder's turn has begun.
    ResponderCompleted: >-
      A responder has ended its turn. The Event quotes its last message, which says whether it gave up.
    ResponderInterrupted: A responder sent no heartbeat in time, or the eviction ended before its turn did.
    ResponderNotRunning: A responder has written no report in the first 90 seconds of its turn.
    ResponderReportDenied: >-
      Usher has [denied a responder's report](responders.md#when-a-report-is-denied). Dry runs, repeats and denials by
      a CRD get no Event, and each replica records at most 30 a minute in a namespace.
    RespondersUnreadable: The pod's list of responders is invalid, so the gate skips them.
    RespondersNotChanged: >-
      An update would have changed a running pod's responders, so Usher
      [kept the old list](admission-webhook.md#mutations).
    RespondersSkipped: >-
      [Kubernetes' own controller](native-api.md#what-changes-on-standby) has
      ignored the responders in the pod's annotation.
- title: Evictions
  text: These Events are on the pod and on its Eviction.
  events:
    EvictionRefused: The responders have finished, but a PDB has blocked the eviction for five seconds.
    EvictionAwaitsRetry: The responders have finished, but the drain tool has not retried.
    EvictionStuck: The pod outlives its grace period, because of a finalizer or an unresponsive node.
    EvictionSucceeded: The pod has been deleted, or has finished.
    EvictionCanceled: Every requester has withdrawn its request.
    EvictionFailed: The Eviction has ended while the pod still runs. The message starts with [the reason](requesters.md#outcomes).
- title: Surge
  text: These Events are on the pod that [surge](surge.md) replaces, on its Deployment, or on both.
  events:
    ReplacingPod: Surge has added a replica to replace the pod.
    ReplacementReady: The replacement is ready, so the old pod can go.
    NoReplacement: >-
      Surge has [given up](surge.md#when-surge-gives-up), and the eviction goes on without a ready
      replacement. The message gives the cause.
    ReplacementKept: Surge keeps its extra pod while a policy or a PDB needs it.
    ReplacementExpired: The old pod was not evicted in time, so surge has removed its replacement.
    ReplicaKeptForRollout: >-
      Surge keeps its extra replica [during a rollout](surge.md#limits), because a scale-down would
      delete a working pod.
    ReplicasOwnershipTaken: >-
      Surge has taken `spec.replicas` from [another field manager](surge.md#helm-and-gitops), whose
      next change of that field needs `--force-conflicts`.
    MinimumNotRestored: >-
      Surge could not restore an autoscaler's minimum. The message names the value that you must
      restore yourself.
- title: Node health
  text: These Events exist only with [node health](node-health.md).
  events:
    EvictingPods: On a node. Usher has requested the eviction of its pods.
    EvictionsWithdrawn: >-
      On a node. Usher has withdrawn those requests, because the node has recovered, or because no
      node of the cluster is healthy.
    DeletedOverdue: On a pod. Its node has failed and the deadline has passed, so Usher has deleted the pod.
    ZoneChanged: On the controller's Lease. The state of a zone has changed, and with it the rate of evictions.
