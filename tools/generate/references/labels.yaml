# The text of docs/labels.md. `make docs` fails unless it has exactly the names in the source.
- title: Names that you set
  text: Each link leads to the steps and their risks.
  names:
    usher.dev/eviction-responders:
      - Annotation of a pod
      - The pod's [responders](responders.md#registering-and-priorities), as JSON.
    usher.dev/surge:
      - Label of a pod or a Deployment
      - >-
        `"true"` on a pod [enables surge](surge.md#enable-surge) for it, and `"false"` on either
        [opts out](surge.md#opt-out). On the controller's Lease, an annotation of this name says
        whether surge is on.
    usher.dev/fail-closed:
      - Label of a namespace
      - >-
        With `registration.gate.failClosed`, `"true"` makes it [fail closed](outages.md#fail-closed).
        `"false"` lets its evictions [go ahead while Usher is down](outages.md#evict-pods-without-usher), without protection.
    usher.dev/responders-unblock:
      - Annotation of a PDB
      - >-
        `"true"` lets one pod's responders start although
        [the PDB allows no disruption](responders.md#responders-and-pdbs).
    usher.dev/release:
      - Annotation of an EvictionHold
      - >-
        `"true"` [releases the pod](incidents.md#release-held-pods) from its policies and responders.
    usher.dev/deadline:
      - Annotation of an EvictionRequest
      - The RFC 3339 time at which [the request fails](requesters.md#deadlines).
    usher.dev/skip-replacement-check:
      - Annotation of an EvictionRequest or of an eviction
      - >-
        `"true"` evicts the pod even if Usher would deny its replacement, so the workload can stay down.
        `--evict-without-replacement` sets it. Kubernetes' own evictor ignores it.
    usher.dev/retry:
      - Annotation of a pod or of its workload
      - >-
        A new value makes the workload's controller retry
        [a denied replacement](keep-available.md#a-replacement-that-is-denied) at once. Usher sets it too.
    ignore.usher.dev/RULE:
      - Annotation in a manifest
      - Makes `usher validate` [suppress a finding](validate-and-audit.md#suppress-a-finding).
    usher.dev/inject-gate-secret:
      - Annotation of the gate's webhook configuration
      - >-
        `"true"` lets the certificate agent write the [gate secret](security.md#gate-secret) into
        it. The chart sets it.
- title: Responders and requesters
  text: Usher's own parts have these names in Evictions and EvictionRequests.
  names:
    wait.usher.dev/policy: [Responder, "Holds a pod for a [policy](policies.md)."]
    surge.usher.dev/replace: [Responder, "Starts a replacement for [surge](surge.md)."]
    conformance.usher.dev/first: [Responder, Runs before your responder in `usher conformance`.]
    gate.usher.dev/eviction: [Requester, "The gate, for a drain tool's eviction."]
    drain.usher.dev/node: [Requester, "`usher drain` and `usher evict`."]
    node-health.usher.dev/controller: [Requester, "[Node health](node-health.md)."]
    conformance.usher.dev/test: [Requester, "`usher conformance`."]
    probe.usher.dev/upstream:
      [Requester, "Tests whether [Kubernetes' own controller](native-api.md#kubernetes-own-eviction-controller) runs."]
- title: What Usher writes on your objects
  text: Leave these alone, unless a page tells you to remove one.
  names:
    usher.dev/own-responders:
      - Annotation of a pod
      - How many responders the pod had before policies added theirs.
    usher.dev/karpenter-mark:
      - Annotation of a pod
      - The value that surge has given `karpenter.sh/do-not-disrupt`, and the pod's own value.
    usher.dev/scale-down-disabled:
      - Annotation of a node
      - >-
        Usher has [disabled the node's scale-down](drain-tools.md#disable-the-scale-down-of-held-nodes),
        and may enable it again.
    usher.dev/scale-down-paused:
      - Taint of a node
      - Sends new pods elsewhere meanwhile. Its effect is `PreferNoSchedule`.
    usher.dev/filled-uid:
      - Annotation of an EvictionRequest
      - The webhook has [filled in the pod's UID](rules.md#fill-target-uid).
    usher.dev/ControllerFailing:
      - Condition of an EvictionRequest
      - The controller keeps failing to process the request. The message is the API server's.
    usher.dev/denied-report:
      - Annotation of an Eviction
      - Why Usher has [denied a responder's report](responders.md#when-a-report-is-denied).
- title: What Usher writes on evictions
  text: Your own admission rules can see these on a request for `pods/eviction`.
  names:
    usher.dev/admitted:
      - Label
      - The gate has admitted the eviction. Usher's [admission policies](outages.md#which-evictions-fail) look for it.
    usher.dev/permission-check:
      - Annotation
      - A dry run with which Usher asks [the cluster's other rules](security.md#rules-that-ban-evictions). The gate admits it.
    usher.dev/then-evict: [Annotation, The eviction comes from the flag `--then-evict`.]
- title: What Usher writes on its own EvictionRequests
  text: The gate, `usher drain` and `usher evict` keep their state in these. Times are in RFC 3339.
  names:
    usher.dev/gate: [Label, The request is the gate's.]
    usher.dev/drain: [Label, The drain that the request belongs to.]
    usher.dev/delete-options: [Annotation, "The `deleteOptions` with which the pod is evicted, as JSON."]
    usher.dev/cordoned-node: [Annotation, The node whose uncordon withdraws the request.]
    usher.dev/cluster-autoscaler: [Annotation, cluster-autoscaler drains the node.]
    usher.dev/background: [Annotation, "The descheduler has asked for an eviction in the background, and will not retry."]
    usher.dev/last-caller: [Annotation, The user of the last recorded eviction attempt.]
    usher.dev/last-call-time: [Annotation, The time of that attempt.]
    usher.dev/caller-DIGEST: [Annotation, The time of one user's last attempt.]
    usher.dev/slots: [Annotation, "The controller may withdraw and renew the request, so that it waits for the pod's PDB."]
    usher.dev/queued-time: [Annotation, Since when the request has waited for the PDB. Its intent is `Withdrawn` meanwhile.]
    usher.dev/blocked-by: [Annotation, Why it waits.]
    usher.dev/slot-offer-time: [Annotation, When the PDB allowed a disruption for this pod.]
    usher.dev/preemption-time: [Annotation, "When another pod took that disruption, because this pod's drain tool seemed to have stopped."]
    usher.dev/refusals: [Annotation, How often a PDB has refused to evict the unready pod.]
    usher.dev/refusal-time: [Annotation, When that last happened.]
    probe.usher.dev/unanswered-since: [Annotation, Since when Kubernetes' own controller has not answered Usher's test.]
- title: What Usher writes on its installation
  text: Commands such as `usher check` read the installation's settings and state from these.
  names:
    usher.dev/paused: [Annotation of the Lease, "The reason of [`usher pause`](incidents.md#stop-all-evictions)."]
    usher.dev/paused-time: [Annotation of the Lease, When the pause began.]
    usher.dev/mode: [Annotation of the Lease, "The [API mode](concepts.md#api-modes)."]
    usher.dev/wait-limit: [Annotation of the Lease, The value `controller.waitLimit`.]
    usher.dev/eviction-deadline: [Annotation of the Lease, The value `controller.evictionDeadline`.]
    usher.dev/wait-probes: [Annotation of the Lease, Whether policies may use `until.httpGet`.]
    usher.dev/reclaim-taints: [Annotation of the Lease, "The taints that announce the end of a [spot node](drain-tools.md#spot-nodes)."]
    usher.dev/annotate-held-nodes: [Annotation of the Lease, The value `controller.annotateHeldNodes`.]
    usher.dev/common-labels: [Annotation of the Lease, "The value `commonLabels`, as JSON."]
    usher.dev/upstream-controller: [Annotation of the Lease, Whether Kubernetes' own controller runs.]
    usher.dev/time-steady-since: [Annotation of the Lease, The last known jump of the API server's clock.]
    usher.dev/node-health-budgets: [Annotation of the Lease, The state of node health's rate limits.]
    usher.dev/surge-failures: [Annotation of surge's ConfigMap, The surges that have failed in the last hour.]
    usher.dev/admission-settings: [Annotation of the validating webhook configuration, "The webhook's settings, as a configuration file."]
    usher.dev/denies: [Annotation of an admission policy on evictions, Whether the chart has set that policy to deny.]
    usher.dev/no-pod: [Label key, "No pod has it. It makes the selector of [Usher's own policy](outages.md#namespaces-with-a-policy-or-with-responders) select nothing."]
- title: An older format of holds
  text: >-
    Usher no longer writes these on EvictionRequests. If a stored request has them, Usher moves them into
    the pod's [EvictionHold](api.md#evictionhold).
  names:
    usher.dev/held: [Label, A policy holds the pod.]
    usher.dev/wait-reason: [Annotation, Why it does.]
    usher.dev/wait-start-time: [Annotation, When the hold began.]
    usher.dev/wait-limit-time: [Annotation, When it ends at the latest.]
    usher.dev/probe-passed-time: [Annotation, When `until.httpGet` was last met.]
    usher.dev/probe-problem: [Annotation, Why it is not met.]
