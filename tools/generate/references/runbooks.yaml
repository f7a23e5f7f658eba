# The text of docs/alerts.md. `make docs` fails unless it names exactly the chart's alerts.
- title: Pods and nodes
  runbooks:
    UsherCrashes: |
      More than 10% of the scrapes of one of Usher's containers have been failing for 15 minutes. Read the
      log of the container that the alert's labels `pod` and `endpoint` identify.

      `kubectl get pods` may show no restarts, because a crashed controller or certificate agent restarts
      inside its container.
    UsherClockWrong: |
      The clock of a node that runs Usher differs from the API server's clock by more than 30 seconds. Fix
      the clock that is wrong. Until then, timestamps in logs, Events and certificates can be wrong. If the wrong
      clock is that of one of several API servers, drain no node until the clocks agree, because
      [holds can end early or late](incidents.md#wrong-clocks).
    UsherWatchStalled: |
      A watch of the webhook or the controller stopped delivering, or lagged by 30 seconds or more. Usher
      notices that within three minutes, and connects again. The warning in its log has the cause:

      | Error | What to do |
      |---|---|
      | `the API server may have lost etcd` | It failed a small read, or needed over 30 seconds. Check its load and its etcd, and see [what is unprotected](incidents.md#an-api-server-has-lost-etcd). |
      | `etcd was restored` | Take the [steps after a restore](backup.md#restore-etcd). |
      | Any other | If the alert recurs, look for an overloaded API server, or a proxy that buffers or cuts responses. |

      Usher cannot detect an API server that still reads from etcd while its own watch cache is stale.
- title: Webhook
  runbooks:
    UsherWebhookAbsent: |
      Prometheus cannot reach any of Usher's webhook pods. Run `kubectl describe pods -n usher-system` to
      see why. [While Usher is down](outages.md) describes the effects.
    UsherWebhookErrors: |
      The webhook answers more than 1% of its requests with HTTP 5xx. Read the log of the `webhook`
      container. The usual cause is that the webhook's own requests to the API server time out.
    UsherWebhookOverloaded: |
      The webhook is turning requests away because too many are waiting. Raise the chart value `replicas`. If
      Usher's nodes are short of CPU, raise the CPU request in `webhook.resources`. Meanwhile, drains take longer,
      but [pods stay protected](troubleshooting.md#why-is-a-drain-stuck). Do not turn on `autoscaling.enabled` now, because that first
      shrinks the webhook to one replica.
    UsherWebhookSlow: |
      The slowest 1% of requests take over 2.5 seconds for validation, or 1.5 seconds for mutations and the
      gate. If the API server is busy, set the chart value `flowSchema.enabled=true`, which gives Usher's
      own requests priority. Otherwise, raise `replicas`.
    UsherWebhookFailsOpen: |
      An API server could not call one of Usher's webhooks, and continued without it because of
      `failurePolicy: Ignore`. The alert's label `name` says which webhook failed:

      - For `start.gate.usher.dev`, an eviction did not reach the gate on the first attempt.
      - For `retry.gate.usher.dev`, the second attempt failed too. If the pod was held, or its namespace has
        [a policy or responders](outages.md#namespaces-with-a-policy-or-with-responders), `kubectl drain` may have exited with an error.
      - For `gate.usher.dev`, the last attempt failed as well. A pod that
        [no admission policy protects](outages.md#which-evictions-fail) may have
        been evicted without its protection. To prevent that, [fail closed](outages.md#fail-closed).

      If the alert fires only while many pods are evicted at once, see
      [the gate's timeout](outages.md#if-usher-hangs). Otherwise, follow the advice for
      [UsherWebhookUnreachable](#usherwebhookunreachable).
    UsherWebhookUnreachable: |
      An API server could not call one of Usher's webhooks, and rejected the request because of
      `failurePolicy: Fail`. This can happen even while Usher's pods are healthy.

      Read the API server's log, and
      [look up the error](troubleshooting.md#the-api-server-cannot-call-the-webhook). To see whether the API
      server can call Usher again, run `helm test usher -n usher-system`.
    UsherWritesDenied: |
      For half an hour, a rule has kept denying writes in a namespace. A workload may be unable to create its pods, or a
      responder to report. The label `resource_namespace` names the namespace. It is empty for a ClusterResponderPolicy, and
      `(other)` once the metric has reached its [limit of series](metrics.md#the-webhook). Dry runs do not count.

      1. Find the user and the object in the webhook's log, in the lines with the event `denied`. The namespace's team sees
         the cause in the Events `FailedCreate` and [`ResponderReportDenied`](responders.md#when-a-report-is-denied):

         ```sh
         kubectl events -n NAMESPACE --types Warning
         ```

      2. Look up the label `rule`, as in `usher explain responder-identity`, and correct the object or grant the permission.
         If the rule is a guard and the team needs time, [exempt the namespace](guards.md#exempt-a-namespace).

      **Denials by the CRDs reach no metric, alert, log or Event of Usher.** In [CRD mode](concepts.md#api-modes), the API
      server checks a CRD's schema and validation rules before it calls the webhook. Those repeat many built-in rules, such as
      `immutable-fields`, `responder-states` and `active-reports`, but no guard. In native mode, Kubernetes' own validation
      comes first in the same way. The client gets such a denial with code 422, and the API server's audit log has it in
      `responseStatus`. The API server's metric `apiserver_request_total{group="lifecycle.k8s.io",code="422"}` counts these
      denials among all other invalid writes of Evictions and EvictionRequests, but has no namespace.
    UsherGrantExpires: |
      The [grant](guards.md#grant-more-to-a-team-or-a-workload) in the label `grant` ends within 14 days, or has ended. The alert
      fires until you extend or remove the grant. Existing workloads keep getting their pods meanwhile.

      Run `usher audit`, and look for the grant's name. Ask those teams to change their responders, or give the grant a later
      `until`. If nothing needs it, [remove it](guards.md#when-a-grant-ends).
    UsherGateHoldsLong: |
      A pod has been waiting for its responders for more than two hours, and a drain tool is still trying
      to evict it. Time during which a policy holds the pod does not count.

      Run `usher status -A` to see which responder the pod waits for.
    UsherPolicyHoldsLong: |
      A policy holds a pod whose [`atMost` timeout](policies.md#when-atmost-restarts) started more than six hours ago.
      Run `usher status -A` to see the pod and its time limit. If the drain cannot wait, and the pod may lose
      its unfinished work, [release it](incidents.md#release-held-pods).
    UsherHoldWritesFail: |
      Usher cannot store [EvictionHolds](api.md#evictionhold). The `atMost` timeout of a pod without one does not
      start, so its hold has no time limit. `usher status` may not show such a hold.

      The drain tool's output and the pod's Event `EvictionGateError` name the cause. If `usher check` does
      not report [`hold-not-stored`](findings.md#hold-not-stored), check Usher's
      [RBAC permissions](rbac.md) and the cluster's [other admission rules](incidents.md#rejected-objects).
- title: Certificates
  runbooks:
    UsherCertificateExpires: |
      The webhook's certificate has less than a quarter of its lifetime left, so its
      [renewal](certificates.md#renewal) is overdue.

      Read the log of the `certs` container, and [inspect](certificates.md#inspect) the certificates with
      `usher certs inspect --secret usher-system/usher-tls`. If you supply the certificate with
      `certificates.source: secret`, you must renew it yourself.
    UsherCertificateUnusable: |
      The webhook cannot load a new certificate, so it keeps serving the last valid one. Its log says what
      is wrong.
    UsherAuthorityExpires: |
      Usher's CA has less than a quarter of its lifetime left. Follow the advice for
      [UsherCertificateExpires](#ushercertificateexpires).
    UsherCaBundleOutOfSync: |
      The `caBundle` of a webhook configuration lacks Usher's CA, all the time or again and again. API
      servers cannot call that webhook meanwhile, so they act as if [Usher were down](outages.md). Read the logs of the
      `certs` containers.

      | The alert has | Cause | What to do |
      |---|---|---|
      | The labels `resource` and `name` | Usher cannot update that configuration. | Grant the permission that the log names, or exempt Usher from the policy that denies it. |
      | Neither label | Another tool, such as a CA injector or a GitOps tool, keeps overwriting the field. | The repeated log line `caBundle written` names the configuration. Find the other writer in the audit log, and make it leave `caBundle` alone. |

      The alert for another tool can take an hour to fire, and needs repairs that are less than 15 minutes apart.
      It does not fire for an installation, an upgrade or a CA rotation. It ends within 20 minutes of the last repair.
    UsherRegistrationBroken: |
      One of Usher's webhook configurations or [admission policies on evictions](outages.md) does not work, although
      Usher's pods may be ready. `usher check` and the log of the `certs` container name the object and the remedy.

      | `cause` | Meaning |
      |---|---|
      | `missing` | The configuration was deleted or renamed. |
      | `wrong-service` | It calls a Service or a port that is not Usher's, or does not exist. |
      | `no-ready-pod` | Usher's pods are not ready, or the Service selects other pods. |
      | `no-ca-bundle` | Its `caBundle` [stays empty](#ushercabundleoutofsync). |
      | `no-answer` | A dry-run eviction [did not reach the gate](troubleshooting.md#the-api-server-cannot-call-the-webhook). |
      | `wrong-secret` | Its path has another [secret](security.md#gate-secret) than the gate, so no responder starts. |
      | `policy-missing` | An admission policy or its binding is missing or does not deny, so an outage would release pods. |
      | `policy-left-over` | An admission policy can deny evictions, although the gate's mode or the chart has turned it off. |
      | `policy-too-wide` | An admission policy matches evictions that the gate does not get, so [they can fail for good](outages.md#if-usher-is-healthy). |

      This alert needs the [certificate agent](certificates.md#recover). With
      another `certificates.source`, run [the chart's test](install.md#the-chart) after each change to the
      installation.
    UsherCertificateAgentAbsent: |
      The `certs` container is down, or Prometheus does not scrape its port. Until you fix that,
      `UsherAuthorityExpires`, `UsherCaBundleOutOfSync` and `UsherRegistrationBroken` cannot fire.
- title: Controller
  runbooks:
    UsherNoLeader: |
      No replica of the controller is the leader, so no responder starts and `usher drain` makes no
      progress. See [The controller does nothing](troubleshooting.md#the-controller-does-nothing).
    UsherTwoLeaders: |
      Two replicas of the controller both report that they are the leader. Run
      `kubectl get lease usher-controller -n usher-system` to see the real leader, and delete the other
      pod.
    UsherPaused: |
      Usher has been paused with `usher pause` for more than an hour. `usher status` shows when and why, and
      the audit log shows by whom. To end the pause, run `usher resume`.
    UsherWatchSilent: |
      The controller has failed to list or watch a resource for ten minutes, so its cache may be
      out of date. Read the controller's log and its `/readyz`.

      If they name a missing permission, grant it. [Evictions can wait](troubleshooting.md#why-is-a-drain-stuck) until then.
      If the permissions and the API server are fine, replace the pods with a rolling restart of the Deployment.
    UsherWorkFails: |
      The controller keeps failing to process an object. Its log names the object and the reason. If the
      alert's label `kind` is `Denied`, the controller lacks a permission, or another webhook denies its
      write. If it is `bug`, [report it](troubleshooting.md#report-a-problem).
    UsherQueueSlow: |
      Work waits for more than 10 seconds in one of the controller's queues. Check the metric
      `usher_controller_api_request_seconds`. If it is high, the API server or another program's webhook
      is slow. Otherwise, raise the chart value `controller.concurrency`.
    UsherEvictionOverdue: |
      An [Eviction](concepts.md#requesters-and-responders) has been in progress for more than two hours.
      Time during which a policy holds the pod does not count.

      The alert's label `reason` says what it waits for. Run `usher status -A` to find the pod. If long
      evictions are normal in a namespace, add that namespace to `metrics.prometheusRule.ignoredNamespaces`.
    UsherPodsUnprepared: |
      A pod has [left unprepared](troubleshooting.md#which-pods-went-unprepared), so its work may be lost. The alert ends by itself after
      ten minutes.

      1. Find the pod and the reason in the alert's namespace. Events last an hour, and
         [the log](troubleshooting.md#which-pods-went-unprepared) has the same reason.

         ```sh
         kubectl get events -n NAMESPACE --field-selector reason=LeftUnprepared
         ```

      2. Check the workload. Usher does not prepare a pod after it has left.
      3. Remove the cause before the next drain:

         | The reason names | Remedy |
         |---|---|
         | A responder that gave up or timed out | Read that responder's log. |
         | A limit | Raise the policy's `atMost`, or find out [why the wait was so long](troubleshooting.md#why-is-a-drain-stuck). |
         | A deadline, or a release by hand | None, if the operator who ended the wait meant to. |
         | A deletion | Find [who deleted the pod](troubleshooting.md#who-evicted-this-pod). Usher holds only evictions. |
         | An eviction | See [when a policy does not hold a pod](policies.md#when-a-policy-does-not-hold-a-pod). |

      Some CI systems delete a pod when its work is done, which counts as a deletion during the hold. Add such a namespace to
      `metrics.prometheusRule.ignoredNamespaces`.
    UsherOutageProtectionLifted: |
      For 15 minutes, Usher has been running while a namespace with policies or responders has had the label
      `usher.dev/fail-closed=false`. In the next outage, a drain evicts its protected pods at once. Remove the label:

      ```sh
      kubectl label namespace NAMESPACE usher.dev/fail-closed-
      ```

      If the label is meant to stay, add the namespace to `metrics.prometheusRule.ignoredNamespaces`. That also silences
      `UsherEvictionOverdue` and `UsherPodsUnprepared` there.
    UsherObjectsPileUp: |
      The controller caches too many Evictions and EvictionRequests, which costs memory in every replica.
      The alert fires at 20,000 objects, or at proportionally more if the memory limit is above the default.
      The default limit [has room for twice as many](performance.md#sizing) beside 30,000 pods.

      Lower the chart values `controller.requestTTL` and `controller.orphanTTL`, or enable them again, so that
      Usher deletes finished objects sooner.
    UsherControllerMemory: |
      A controller uses more than 85% of its memory limit. All replicas cache the same objects, so they
      would run out of memory together. Unless [UsherObjectsPileUp](#usherobjectspileup) fires too, raise
      the limit in the chart value `controller.resources`.
    UsherAdmissionPolicyMissing: |
      Usher has a permission to patch, but the
      [admission policy that limits it](security.md#if-ushers-serviceaccount-is-compromised) is not in
      effect. The alert's label `policy` names it, and `usher check` says what is wrong. Either an upgrade
      or a rollback failed halfway, or someone deleted the policy.

      Run `helm history usher -n usher-system`, and finish or roll back a failed upgrade. Otherwise, apply
      Usher's manifests again. If you have turned the policy's feature off, delete the ClusterRole and the
      ClusterRoleBinding with the policy's name. The alert cannot fire with `rbac.create=false`.
    UsherPlannedWriteRefused: |
      The controller planned an invalid write, and did not send it.
      [Report this bug](troubleshooting.md#report-a-problem).
- title: Node health
  text: These alerts exist only with [node health evictions](node-health.md).
  runbooks:
    UsherZoneDisrupted: |
      Many nodes in one zone are unhealthy, so Usher has slowed or stopped the evictions from those nodes.
      Run `usher nodes` for details.
    UsherNodesWait: |
      Usher has stopped evicting pods from a zone's failed nodes, because too many of them failed at once.
      If the cause is a network partition, the pods may still be running, so leave them alone. If the
      nodes really are down, evict the pods yourself. Kubernetes' taint eviction still deletes the pods of
      the nodes that have a `NoExecute` taint, and their responders get no turn.
    UsherNodePodsStay: |
      A pod is still on a failed node 30 minutes after Usher requested its eviction. Run `usher nodes` to
      list the pods that a PodDisruptionBudget blocks. For any other pod, `usher status -A` shows which
      responder the pod waits for.
- title: How do I get an alert when a node has been held for hours?
  text: |-
    Give [`UsherPolicyHoldsLong`](#usherpolicyholdslong) a threshold below your policies' `atMost`.

    1. Save these chart values, which set two hours, as `alerts.yaml`:

       ```yaml
       metrics:
         serviceMonitor: {enabled: true}
         prometheusRule:
           enabled: true
           alerts:
             UsherPolicyHoldsLong: {threshold: 7200}
       ```

    2. Apply the values. The Prometheus operator's CRDs must already be installed.

       ```sh
       helm upgrade usher charts/usher --namespace usher-system --reuse-values -f alerts.yaml
       ```

    3. Check that the rule exists:

       ```sh
       kubectl get prometheusrule usher -n usher-system \
         -o jsonpath='{.spec.groups[*].rules[?(@.alert=="UsherPolicyHoldsLong")].expr}'
       ```

       The output has `usher_webhook_gate_longest_wait_seconds` and ends in `> 7200`. If the Rules page of
       your Prometheus lacks the alert, [set the labels](install.md#turn-on-the-alerts) that it selects.

    4. When the alert fires, find the node.

       ```sh
       usher status -A
       ```

       Look for pods that are `held by a policy`.

    The alert fires five minutes after the threshold, also while Usher has disabled a node's scale-down. It is only about
    [policies](policies.md). For pods that wait for responders, use [UsherGateHoldsLong](#ushergateholdslong) and
    [UsherEvictionOverdue](#usherevictionoverdue).
  runbooks: {}
