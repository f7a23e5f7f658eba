# Most installations set no more than these five values:
#
#   image.registry                 where you pushed the image (required)
#   audit                          try Usher without blocking anything
#   registration.pods.policies     let policies add responders to pods; `wait` needs nothing
#   surge.enabled                  start a replacement before a Deployment's pod is evicted
#   controller.waitLimit           the longest that a policy may hold a pod
#
# Durations are seconds, or strings such as 90s, 1h30m and 7d.
# After editing this file, run `make chart`. It updates README.md, the schema and files/defaults.json.

# -- Image

image:
  # Host and path of your registry. Required, unless the image is already on the nodes and
  # `pullPolicy` is `Never`.
  registry: ""
  # Name of the image.
  repository: usher
  # Defaults to the chart's appVersion.
  tag: ""
  # `sha256:…`. Takes precedence over the tag.
  digest: ""
  # `Always`, `IfNotPresent` or `Never`.
  pullPolicy: IfNotPresent
  # Image pull Secrets: `[{name: …}]`.
  pullSecrets: []

# -- Features

# Trial mode for a first installation. Enabled guards only record violations, the gate only warns,
# and every `failurePolicy` becomes `Ignore`. Invalid objects are still rejected. On a running
# release, this releases every held pod; to relax one guard, use `enforceIn`.
audit: false
# How to handle `pods/eviction` calls (`kubectl drain`, autoscalers) for protected pods.
# `hold`: reject them with 429 until the pod may go. `warn`: admit them with a warning.
# `off`: do not intercept them.
gate: hold
# Start a replacement before a Deployment's pod is evicted, so that a single replica drains without
# an outage.
surge:
  # Enable the surge responder. First opt out the workloads that must never run twice: see
  # docs/surge.md#opt-out.
  enabled: false
  # Labels of the pods to surge, as `key=value,key=value`. They need `registration.pods.policies`.
  # If empty, assign the responder `surge.usher.dev/replace` with your own policies. A policy with
  # `keepAvailable` needs neither.
  pods: usher.dev/surge=true
  # How long (at most 15m) to wait for the replacement to become available. After that, only the
  # PDB protects the pod. If a policy with `keepAvailable` asks for the surge, its `atMost` applies
  # instead.
  timeout: 600
  # Raise the minimum of HorizontalPodAutoscalers and their KEDA ScaledObjects during a surge, so
  # that they keep the replacement.
  autoscalers: true
  # Release field ownership of `spec.replicas` after a surge, so that Helm 4 and other server-side
  # apply clients can change it without a conflict. Grants `patch` on all Deployments, which an
  # admission policy limits to `managedFields`.
  releaseReplicas: true

# -- CRDs

# What serves the `lifecycle.k8s.io` API. `crd`: this chart's CRDs. `native`: Kubernetes itself
# (1.37 with the feature gate), so the chart omits those CRDs, and Usher ignores responders in the
# annotation. `auto`: Usher detects it at run time, but the chart installs the CRDs.
mode: auto
crds:
  # Install the CRDs of `usher.dev` and, unless `mode` is `native`, of `lifecycle.k8s.io`.
  enabled: true
  # Keep the CRDs and their objects on `helm uninstall`, and when Argo CD prunes or deletes.
  # If false, your policies are deleted with them, also by a later `enabled: false`.
  keep: true

# -- Webhook registration

registration:
  # Extra annotations for all webhook configurations.
  annotations: {}
  # Validation of Evictions and EvictionRequests. The webhook for policies shares only the timeout.
  validating:
    # `Fail` or `Ignore`: whether writes of those two kinds fail while the webhook is unavailable.
    # Policies always have `Ignore`.
    failurePolicy: Fail
    # Webhook timeout in seconds (1 to 30).
    timeoutSeconds: 5
    # Limit the webhook to matching namespaces.
    namespaceSelector: {}
    # Limit the webhook to matching objects. Users can bypass it by choosing other labels.
    objectSelector: {}
    # Limit the webhook to requests that match these CEL expressions.
    matchConditions: []
  # Validation of requests that withdraw or delete an EvictionRequest. Other settings come from
  # `validating`.
  withdrawals:
    # While the webhook is unavailable, `Ignore` lets any user who can write EvictionRequests
    # withdraw any of them, and `Fail` prevents all withdrawals.
    failurePolicy: Ignore
  # Mutations that fill in a missing pod UID and trim long requester lists.
  mutating:
    # Register the mutating webhook.
    enabled: true
    # `Fail` or `Ignore`: whether writes fail while the webhook is unavailable.
    failurePolicy: Ignore
    # Webhook timeout in seconds (1 to 30).
    timeoutSeconds: 3
    # Limit the webhook to matching namespaces.
    namespaceSelector: {}
    # Limit the webhook to matching objects. Users can bypass it by choosing other labels.
    objectSelector: {}
    # Limit the webhook to requests that match these CEL expressions.
    matchConditions: []
  # Validation of the responders declared by pods and pod templates. The webhook is called only when
  # a declaration is added or changed, or a template that has one changes, and never for
  # kube-system, kube-node-lease or the release namespace.
  pods:
    # Register the pod webhook. It is registered unless this is `false`.
    enabled: null
    # Let policies add responders to pods. The webhook is then called for every new pod. If unset,
    # this is on only when `enabled` is explicitly `true`.
    policies: null
    # `Fail` or `Ignore`. With `Fail` and `policies`, no pod can be created while the webhook is
    # unavailable.
    failurePolicy: Ignore
    # Limit the webhook to matching namespaces.
    namespaceSelector: {}
    # Limit the webhook to matching objects. Users can bypass it by choosing other labels.
    objectSelector: {}
    # Limit the webhook to requests that match these CEL expressions.
    matchConditions: []
  # The webhook on `pods/eviction`. It skips kube-system, kube-node-lease and the release namespace.
  gate:
    # While the webhook is unavailable, `Fail` blocks all evictions. `Ignore` blocks those of held
    # pods, and those in namespaces with a policy or responders. See also `failClosed`.
    failurePolicy: Ignore
    # While the webhook is unavailable, block all evictions in each namespace that has a policy, or a
    # pod that lists a responder. With `false`, protected pods that are not held yet can then be
    # evicted at once. Set that if your drain tool stops the node after a failed drain, as Talos does.
    coverNamespaces: true
    # While the webhook is unavailable, block all evictions in namespaces labeled
    # `usher.dev/fail-closed=true`. From Kubernetes 1.36, also block those of pods that list
    # responders; aggregated API servers that may not list pods then fail their readiness check.
    # When you turn this on, those evictions fail until the first new pod has started.
    failClosed: false
    # Limit the pods that `failClosed` selects for their responders (Kubernetes 1.36 and newer). Set it
    # for namespaces with hundreds of pods: on each eviction, the API server checks every selected
    # pod in the namespace.
    failClosedPodSelector: {}
    # Secret part of the gate's URL: 32 to 128 lowercase letters and digits. Only calls that include
    # it can start responders. If empty, Helm or the certificate agent generates one. Required if you
    # render the chart without a cluster and use `webhook.url` or another certificate source.
    secret: ""
    # Timeout of the first try in seconds (1 to 30). Two further tries get half of it each, so while
    # Usher hangs, every eviction takes twice this long. Above 15, evictions then fail, because the
    # API server ends a request after 34 seconds.
    timeoutSeconds: 10
    # Limit the webhook to matching namespaces.
    namespaceSelector: {}
    # Limit the webhook to requests that match these CEL expressions. `object` is the Eviction, not
    # the pod. An expression that fails blocks the eviction of a held pod, or in a namespace with
    # a policy or responders.
    matchConditions: []

# -- Guards

# Enforcement of each guard: `deny`, `warn`, `audit` or `off`. See `usher explain GUARD`. Violations
# of the API's own rules are always denied.
enforce:
  # Only controllers may change conditions, requesters, targetResponders and observedGeneration.
  controller-fields: deny
  # Only controllers may create or delete Evictions, or change their owner references or finalizers.
  controller-objects: deny
  # Creating or deleting an EvictionRequest, or changing its intent, `usher.dev` annotations, owner
  # references or finalizers, requires permission for its requester name.
  requester-identity: deny
  # Requesting an eviction requires permission to evict the pod.
  eviction-right: deny
  # TargetEvicted becomes True only when the pod is gone, replaced or terminated.
  target-truth: deny
  # The name and the UID of a new target belong to one pod.
  target-pair: deny
  # An EvictionRequest names a pod that exists and can be evicted.
  target-exists: warn
  # The write that initializes the responders reports nothing on their behalf.
  first-sync: deny
  # A True TargetEvicted or Failed condition cannot become Unknown.
  condition-finality: deny
  # A responder's heartbeats are at least 20 seconds apart.
  heartbeat-spacing: warn
  # Requesters stay in `status.requesters`. If the list is full, withdrawn ones are dropped first.
  requesters-preserved: warn
  # Changing an entry of `status.responders` requires permission for that responder name.
  responder-identity: deny
  # A pod's own controller registers its responder with priority 10000.
  managing-priority: warn
  # A pod does not register more responders than `webhook.responseBudget` allows.
  response-budget: warn
  # A responder's name and priority fit `webhook.allowedResponders`.
  allowed-responders: warn
# Modes for single namespaces, which override `enforce` there. For example,
# `{team-a: {responder-identity: warn}}`. `audit` overrides these too.
enforceIn: {}

# -- Certificates

certificates:
  # Issuer of the serving certificate. `own`: Usher runs its own CA, renews certificates and updates
  # `caBundle`. `cert-manager`: cert-manager does. `secret`: you provide it. A running release needs
  # the steps in docs/upgrade-and-uninstall.md#change-the-gates-address-or-certificate.
  source: own
  # Settings for source `own`.
  own:
    # CA lifetime. Renewed after two thirds.
    caLife: 365d
    # Serving certificate lifetime. Renewed after two thirds.
    leafLife: 90d
    # How long a new CA is published in `caBundle` before it signs, so that all API servers trust
    # it.
    wait: 2m
    # Plain HTTP port for health checks and metrics.
    healthPort: 8082
    # Number of certificate agent pods with topology `separate`. The webhook keeps serving while
    # they are down.
    replicas: 1
    # Resource requests and limits.
    resources:
      requests: {cpu: 20m, memory: 48Mi}
      limits: {memory: 256Mi}
    # Extra arguments for `usher certs agent`, each as `--flag=value`.
    extraArgs: []
  # Settings for source `cert-manager`.
  certManager:
    # Your Issuer or ClusterIssuer: `{name: …, kind: …}`. If empty, the chart creates a self-signed
    # CA.
    issuerRef: {}
    # Serving certificate lifetime, as a Go duration.
    duration: 2160h
    # How long before expiry to renew, as a Go duration.
    renewBefore: 720h
  # Settings for source `secret`.
  existingSecret:
    # A Secret of type kubernetes.io/tls in the release's namespace.
    name: ""
    # PEM CA certificate for API servers to trust. If empty, you must inject `caBundle` yourself.
    caBundle: ""
  # Cluster DNS domain.
  clusterDomain: cluster.local
  # Extra DNS names and IP addresses for the certificate.
  extraNames: []

# -- Webhook

webhook:
  # HTTPS port. Private control planes can often reach only 10250.
  port: 9443
  # Plain HTTP port for health checks and metrics.
  healthPort: 8080
  # `https://host[:port][/path]` of the webhook, for API servers that cannot reach Services. The
  # host is added to the certificate. On a running release, see
  # docs/upgrade-and-uninstall.md#change-the-gates-address-or-certificate.
  url: ""
  # Maximum number of requests that wait for their body, and of requests that wait for the API
  # server.
  concurrency: 512
  # How long to keep serving after SIGTERM, while endpoints are removed.
  drainSeconds: 10
  # Minimum TLS version: "1.2" or "1.3".
  tlsMinVersion: "1.2"
  # Require client certificates signed by the CA in this ConfigMap (key `ca.crt`). Configure your
  # API servers to send one first.
  clientCAConfigMap: ""
  # Extra users to treat as eviction controllers, besides those of Kubernetes and Usher.
  controllers: []
  # Groups that bypass the guards and the gate. Their requests are audited.
  breakGlass: []
  # The guard `response-budget` reports a pod with more responders than this. By default, it only
  # warns. Each unresponsive responder delays a drain until it times out.
  responseBudget: 5
  # The responders that pods and ResponderPolicies may list, for the guard `allowed-responders`. A key
  # is a name, `DOMAIN/*` or `*`, and its value is a range of priorities, such as `1000-49999`. The
  # most specific key applies. If empty, every responder is allowed.
  allowedResponders: {}
  # Grants that allow more than `allowedResponders`, by name. Each has `namespaces` and a table of
  # `responders`, and optionally `podLabels` and `until`. See docs/guards.md#grant-more-to-a-team-or-a-workload.
  responderGrants: {}
  # Enabled mutations; at least one. `register-responders` needs `registration.pods.policies`.
  mutations: [fill-target-uid, trim-requesters, register-responders]
  # Resource requests and limits. Avoid a CPU limit: throttling causes webhook timeouts.
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}
  # Extra arguments for `usher serve`, each as `--flag=value`.
  extraArgs: []

# -- Controller

controller:
  # Run the controller. One replica is the leader and the others stand by.
  enabled: true
  # Plain HTTP port for health checks and metrics.
  healthPort: 8081
  # Number of controller pods with topology `separate`.
  replicas: 2
  # Run the default evictor. Disable it if another program responds as
  # `imperative-eviction.k8s.io/evictor`.
  evictor: true
  # Which Kubernetes Events to write: `none`, `notable` or `all`.
  events: notable
  # Leave Evictions to Kubernetes' own controller (1.38 and newer) while that controller works.
  standDown: true
  # Number of pods reconciled in parallel (1 to 64).
  concurrency: 10
  # Delay before a new Eviction after all responders failed to evict the pod. 0 disables it.
  damping: 0
  # Fail an unfinished Eviction after this long. 0 disables the deadline.
  evictionDeadline: 0
  # Delete a finished EvictionRequest and its Eviction after this long. 0 keeps them, which
  # costs memory in every replica. See docs/install.md#cleanup-of-finished-objects.
  requestTTL: 86400
  # Delete a finished Eviction with no requests, or with a successor, after this long. 0 keeps it.
  orphanTTL: 3600
  # Treat a drain as abandoned after this long without a retry. With 0, neither silence nor an
  # uncordon ends the gate's requests. See docs/policies.md#when-a-drain-is-abandoned.
  gatePatience: 1200
  # Upper limit for a policy's `wait.atMost`. With 0, policies hold no pod.
  waitLimit: 86400
  # Let policies use `wait.until.httpGet`: the controller then calls held pods on their own IP. This
  # also allows that traffic in the chart's NetworkPolicy. First read the risks in
  # docs/security.md#http-requests-to-pods.
  waitProbes: false
  # Disable cluster-autoscaler's scale-down of a node while a policy holds a pod there. Grants
  # `patch` on nodes, which an admission policy limits to Usher's two annotations and its taint.
  annotateHeldNodes: false
  # No policy holds the pods of a node that has one of these taints, as it is about to be reclaimed.
  # Most spot handlers set none by default; see docs/drain-tools.md#spot-nodes.
  reclaimTaints:
    - aws-node-termination-handler/spot-itn
    - cloud.google.com/impending-node-termination
    - node.kubernetes.io/out-of-service
  # Request the eviction of pods on failed nodes, and withdraw the requests when the nodes recover.
  nodeHealth:
    # Enable node-health evictions. Set `lead` too, and leave Kubernetes' taint eviction on. If it
    # is off, turn it on again before you disable this.
    enabled: false
    # Only report planned evictions in logs and metrics.
    dryRun: false
    # Requester name for the EvictionRequests.
    requester: node-health.usher.dev/controller
    # For pods with responders, request eviction this long before `tolerationSeconds`
    # expires. The pod goes when they finish, so add the lead to its `tolerationSeconds`
    # (restarts the pods): see docs/node-health.md#enable-it.
    lead: 0
    # Delete a pod, ignoring PDBs, this long after requesting its eviction. 0 disables
    # deletion. Only a cluster without taint eviction needs it.
    deadline: 0
    # Nodes per second in each zone.
    evictionRate: 0.1
    # Nodes per second in a partly disrupted zone of a large cluster.
    secondaryEvictionRate: 0.01
    # Fraction of unhealthy nodes at which a zone counts as partly disrupted.
    unhealthyZoneThreshold: 0.55
    # Up to this many nodes, evictions stop in partly disrupted zones.
    largeClusterSizeThreshold: 50
  # Resource requests and limits.
  resources:
    requests: {cpu: 30m, memory: 80Mi}
    limits: {memory: 256Mi}
  # Extra arguments for `usher controller`, each as `--flag=value`.
  extraArgs: []

# -- Logs

log:
  # `json` or `text`.
  format: json
  # Minimum level: `debug`, `info`, `warning` or `error`.
  level: info

# -- Pods

# `sidecar`: the webhook, controller and certificate agent share each pod and one ServiceAccount.
# `separate`: each has its own Deployment, ServiceAccount and permissions. In both, the webhook
# keeps serving if another component crashes. An upgrade can switch between them.
topology: sidecar
# Number of webhook pods.
replicas: 3
# Scale the webhook by CPU usage. Requires topology `separate`.
autoscaling:
  # Create a HorizontalPodAutoscaler. When you turn this on, the webhook has one pod until the
  # autoscaler acts.
  enabled: false
  # Maximum number of pods. The minimum is `replicas`.
  maxReplicas: 10
  # Target CPU usage, as a percentage of the request.
  targetCPU: 80
# Deployment strategy, merged with the default: `maxUnavailable: 0` and `maxSurge: 1`, or the
# reverse for several replicas with `hostNetwork`, where two pods cannot share a node. A strategy
# that stops all pods at once, such as `Recreate`, makes drains fail during each rollout.
strategy: {}
# Old ReplicaSets to keep for a rollback.
revisionHistoryLimit: 3
# Must exceed `webhook.drainSeconds`.
terminationGracePeriodSeconds: 60
podDisruptionBudget:
  # Create a PDB for each Deployment with more than one replica. Without it, a drain can evict all
  # of Usher's pods at once, and then fails in the namespaces with a policy or responders.
  enabled: true
  # A number or a percentage.
  maxUnavailable: 1
  # `AlwaysAllow`: pods that are not ready may always be evicted.
  unhealthyPodEvictionPolicy: AlwaysAllow
# Pod spreading. A constraint without `labelSelector` gets the Deployment's selector.
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    matchLabelKeys: [pod-template-hash]
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    matchLabelKeys: [pod-template-hash]
# Probe timings. With topology `sidecar`, `usher supervise` checks and restarts the controller and
# the certificate agent inside their containers, and no probe of the controller can fail the pod.
probes:
  # Startup probe.
  startup: {periodSeconds: 6, failureThreshold: 20, timeoutSeconds: 5}
  # Readiness probe.
  readiness: {periodSeconds: 5, failureThreshold: 2, timeoutSeconds: 5}
  # Liveness probe.
  liveness: {periodSeconds: 10, failureThreshold: 3, timeoutSeconds: 5}
# Labels of nodes to run on.
nodeSelector:
  kubernetes.io/os: linux
# Taints to tolerate.
tolerations: []
# Affinities of the pods. Unless you set `podAntiAffinity` or remove `topologySpreadConstraints`, the
# pods prefer separate nodes, also where nodes have no zone label.
affinity: {}
# PriorityClass of the pods. Use `system-cluster-critical` to have Usher scheduled first after an
# outage. The pods of `helm test` and the reports get no `system-` class, so that they preempt no
# pod. They do get a class of your own, and can then preempt protected pods. GKE creates no pod of a
# `system-` class until Usher's namespace has a ResourceQuota whose `scopeSelector` names that class.
priorityClassName: ""
# RuntimeClass of all pods.
runtimeClassName: ""
# Extra labels of all pods, including those of `helm test` and the reports.
podLabels: {}
# Annotations of all pods, including those of `helm test` and the reports.
podAnnotations: {}
# Annotations of the Deployments.
deploymentAnnotations: {}
# Run the webhook on the host network, for control planes that cannot reach pods. Incompatible with
# Pod Security "restricted".
hostNetwork: false
# Defaults to ClusterFirstWithHostNet with `hostNetwork`, and to ClusterFirst otherwise.
dnsPolicy: ""
# Pod security context. On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
# Security context of each container.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  # Some admission policies look for `NET_RAW` by name.
  capabilities: {drop: [ALL, NET_RAW]}
# Environment variables of every container.
extraEnv: []
# Volumes of the pod.
extraVolumes: []
# Mounts in every container.
extraVolumeMounts: []

# -- Service

service:
  # Port that API servers call. On a running release, see
  # docs/upgrade-and-uninstall.md#change-the-gates-address-or-certificate.
  port: 443
  # Annotations of the Service.
  annotations: {}
  # `SingleStack`, `PreferDualStack` or `RequireDualStack`; empty: the cluster's default.
  ipFamilyPolicy: ""
  # `[IPv4]`, `[IPv6]` or both in order of preference; empty: the cluster's default.
  ipFamilies: []

# -- RBAC

serviceAccount:
  # Create a ServiceAccount for each Deployment. If false, set `name`. That of `helm test` is
  # created unless `rbac.create` is false too.
  create: true
  # Defaults to the full name. Topology `separate` appends `-controller` and `-certs` for those
  # components. After a change, old pods deny or fail requests until the rollout replaces them.
  name: ""
  # Annotations of the ServiceAccounts.
  annotations: {}
rbac:
  # Create and bind the Roles and ClusterRoles that the enabled features need.
  create: true
  # Add a ValidatingAdmissionPolicy that lets Usher change only `caBundle` and the gate's path in its
  # webhook configurations. Without it, that patch permission is equivalent to cluster-admin.
  onlyBundles: true
# ClusterRoles for your users and workloads. The chart does not bind them.
roles:
  # Create the ClusterRoles.
  enabled: true
  # Read access to Evictions, EvictionRequests and policies.
  viewer:
    # Labels, for instance `rbac.authorization.k8s.io/aggregate-to-view: "true"`.
    labels: {}
  # Permissions for `usher drain`, `evict` and `status`. A RoleBinding allows `usher evict` in one
  # namespace.
  drainer:
    # Labels of this ClusterRole.
    labels: {}
  # Permissions for `usher check`. They include reading the gate secret, so do not aggregate this
  # role to `view`.
  checker:
    # Labels of this ClusterRole.
    labels: {}
  # Permissions for `usher pause` and `usher resume`.
  pauser:
    # Labels of this ClusterRole.
    labels: {}
  # Permissions to manage ResponderPolicies. A RoleBinding lets a team manage those of its namespace.
  policyEditor:
    # Labels, for instance `rbac.authorization.k8s.io/aggregate-to-admin: "true"`.
    labels: {}
  # Permissions for responders.
  responder:
    # Labels of these ClusterRoles.
    labels: {}
    # Each entry creates a ClusterRole that may use the listed responder names: `failover:
    # [db.acme.io/failover]`.
    names: {}
  # Permissions for requesters.
  requester:
    # Labels of these ClusterRoles.
    labels: {}
    # Each entry creates a ClusterRole that may use the listed requester names: `drain:
    # [nodes.acme.io/drain]`.
    names: {}

# -- Metrics

metrics:
  # Create a headless Service, `<full name>-metrics`, for the metrics ports of all containers.
  service: true
  # Scraping through the Service, for the Prometheus operator.
  serviceMonitor:
    # Create a ServiceMonitor.
    enabled: false
    # Labels that your Prometheus selects by.
    labels: {}
    # Fields of each endpoint, such as `interval`, `scrapeTimeout`, `relabelings` and `metricRelabelings`.
    endpoint: {}
  # Scraping without a Service, for the Prometheus operator.
  podMonitor:
    # Create a PodMonitor.
    enabled: false
    # Labels that your Prometheus selects by.
    labels: {}
    # Fields of each endpoint, as above.
    endpoint: {}
  # Alerts, for the Prometheus operator.
  prometheusRule:
    # Create a PrometheusRule.
    enabled: false
    # Labels that your Prometheus selects by.
    labels: {}
    # Labels of each alert, for your Alertmanager.
    alertLabels: {}
    # Namespaces for which `UsherEvictionOverdue`, `UsherPodsUnprepared` and
    # `UsherOutageProtectionLifted` do not fire. List a namespace here if its label
    # `usher.dev/fail-closed=false` is meant to stay.
    ignoredNamespaces: []
    # Overrides of `threshold`, `for`, `severity` and `enabled` by alert name: `UsherQueueSlow:
    # {threshold: 30, for: 30m}`.
    alerts: {}
    # Extra rules for the PrometheusRule's group.
    extraRules: []
    # URL at which you host the manual's alerts page (`make site`). Each alert gets a `runbook_url`
    # to its section.
    runbooks: ""
  # A dashboard for Grafana's sidecar.
  dashboard:
    # Create a ConfigMap with the dashboard.
    enabled: false
    # Labels that the sidecar selects by.
    labels: {grafana_dashboard: "1"}
    # Annotations, for instance the folder.
    annotations: {}

# -- Reports

# Audit stored objects on a schedule and write PolicyReports. Requires the CRDs of `openreports.io`
# or `wgpolicyk8s.io`, which this chart does not install.
reports:
  # Create the CronJob, with its own ServiceAccount and permissions.
  enabled: false
  # Cron schedule.
  schedule: "17 3 * * *"
  # Resource requests and limits.
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 256Mi}

# -- Network

networkPolicy:
  # Create NetworkPolicies for all of the chart's pods. They allow DNS, and restrict only ports
  # until you set the peers below.
  enabled: false
  # Allowed webhook clients, as in `ingress[].from`. Empty allows all. API servers usually need an
  # `ipBlock`.
  webhookFrom: []
  # Allowed metrics clients, as in `ingress[].from`. Empty allows all. Older versions of
  # OVN-Kubernetes read the webhook's named port as all TCP ports, and so allow its clients too.
  metricsFrom: []
  # Port and target port of the `kubernetes` Service.
  apiServerPorts: [443, 6443]
  # API server addresses, as in `egress[].to`. Empty allows all.
  apiServerTo: []
  # Extra `egress` rules.
  extraEgress: []

# Give Usher's requests priority on busy API servers. Its lookups must finish within the webhook
# timeout.
flowSchema:
  # Create a FlowSchema.
  enabled: false
  # A PriorityLevelConfiguration.
  priorityLevel: workload-high
  # Lower values match first. The built-in FlowSchema for ServiceAccounts has 9000.
  matchingPrecedence: 1000

# -- Names and labels

# Replaces the chart name in object names.
nameOverride: ""
# Replaces the generated prefix of object names. At most 50 characters. Before you rename a running
# release, see docs/upgrade-and-uninstall.md#change-the-gates-address-or-certificate.
fullnameOverride: ""
# Extra labels for every object of the chart, and for every object that Usher's pods create. Do not
# include a label by which a GitOps tool tracks its objects: it could prune Usher's Secret, Lease and
# holds.
commonLabels: {}

# -- Use as a subchart

global:
  # Registry to use if `image.registry` is empty.
  imageRegistry: ""
  # Image pull Secrets, as strings or as `{name: …}`.
  imagePullSecrets: []

# -- Extra objects

# Extra manifests, as maps or strings, rendered as templates. Objects of this chart's CRDs work only
# once the CRDs exist: on an upgrade, or with `crds.enabled: false`.
extraObjects: []
