# Made from the chart by `make kustomize`; change the chart instead.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: clusterresponderpolicies.usher.dev
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: usher.dev
  names:
    kind: ClusterResponderPolicy
    listKind: ClusterResponderPolicyList
    plural: clusterresponderpolicies
    singular: clusterresponderpolicy
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - description: The first responder.
      jsonPath: .spec.responders[0].name
      name: Responder
      type: string
    - description: The priority of the first responder.
      jsonPath: .spec.responders[0].priority
      name: Priority
      type: integer
    - description: The number of pods that the policy selects.
      jsonPath: .status.matchedPods
      name: Matched Pods
      type: integer
    - description: The number of selected pods that lack one of the policy's responders.
      jsonPath: .status.podsWithoutResponders
      name: Without Responders
      type: integer
    - description: Effective, or the first reason why the policy is not.
      jsonPath: .status.conditions[?(@.type=="Effective")].reason
      name: Status
      type: string
    - description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Delays evictions in many namespaces, and adds responders to new pods. Its responders come after those
          of ResponderPolicies; policies of one kind apply in name order.
        properties:
          apiVersion:
            description: 'The version of the API: usher.dev/v1alpha1.'
            type: string
          kind:
            description: 'The kind of this object: ClusterResponderPolicy.'
            type: string
          metadata:
            type: object
          spec:
            description: The pods to select, and how to protect them.
            properties:
              namespaceSelector:
                description: Selects namespaces by label. Defaults to all namespaces.
                properties:
                  matchExpressions:
                    description: Set-based label requirements.
                    items:
                      description: One condition on one label.
                      properties:
                        key:
                          description: The label key.
                          type: string
                        operator:
                          description: In and NotIn compare with values, Exists and DoesNotExist test for the key. NotIn also
                            matches a missing label.
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: The values for In and NotIn; empty for Exists and DoesNotExist.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: Labels that must have exactly these values.
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              podSelector:
                description: Selects pods by label; {} selects every pod. Required.
                properties:
                  matchExpressions:
                    description: Set-based label requirements.
                    items:
                      description: One condition on one label.
                      properties:
                        key:
                          description: The label key.
                          type: string
                        operator:
                          description: In and NotIn compare with values, Exists and DoesNotExist test for the key. NotIn also
                            matches a missing label.
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: The values for In and NotIn; empty for Exists and DoesNotExist.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: Labels that must have exactly these values.
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              responders:
                description: Responders to add to new pods, up to 10 per pod. An entry with the same name in the pod or in
                  an earlier policy takes precedence.
                items:
                  description: A responder as a pod registers it.
                  properties:
                    name:
                      description: The responder's name, of the form <domain>/<name>, such as db.acme.io/failover. Domains
                        below k8s.io and kubernetes.io are reserved. Unique in the list.
                      maxLength: 317
                      type: string
                      x-kubernetes-validations:
                      - message: domain names *.k8s.io, *.kubernetes.io are reserved; use your own domain (rule unreserved-domains)
                        reason: FieldValueInvalid
                        rule: '!self.matches(''^([^/]*[.])?(k8s[.]io|kubernetes[.]io)/'')'
                      - message: 'must be ''<domain>/<name>'': a lower case DNS subdomain, one ''/'', and a name of at most
                          63 alphanumeric characters, ''-'', ''_'' or ''.'' that starts and ends with an alphanumeric character
                          (for example ''db.acme.io/failover'') (rule prefixed-keys)'
                        reason: FieldValueInvalid
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')
                    priority:
                      description: The priority, from 1000 to 100000; higher ones act first, the pod's own controller has
                        10000. Required.
                      format: int32
                      maximum: 100000
                      minimum: 1000
                      type: integer
                  required:
                  - name
                  - priority
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              wait:
                description: Delays the eviction of the selected pods, including those that already run.
                properties:
                  atMost:
                    description: Longest wait, such as 4h or 7d, counted from the first attempt to evict the pod. The cluster's
                      administrator can set a lower limit. Required.
                    type: string
                  keepAvailable:
                    description: Hold a ready pod while its workload cannot spare it. Without a PodDisruptionBudget, a quarter
                      of a workload's pods, rounded up, may be unavailable. If surge is enabled, the only pod of a Deployment
                      is replaced first.
                    type: boolean
                  minAge:
                    description: Hold the pod until it is this old, such as 30m.
                    type: string
                  until:
                    description: Hold the pod until it answers that it is safe to evict.
                    properties:
                      httpGet:
                        description: Hold the pod until this endpoint on its own IP answers 200. The cluster's administrator
                          must set controller.waitProbes. Required.
                        properties:
                          path:
                            description: The path, such as /safe-to-evict, with an optional query. Defaults to /.
                            type: string
                          port:
                            description: Name or number of a port that a container of the pod declares. Required.
                            x-kubernetes-int-or-string: true
                        required:
                        - port
                        type: object
                    required:
                    - httpGet
                    type: object
                  while:
                    description: Hold the pod while its current labels match; {} holds it until it ends.
                    properties:
                      matchExpressions:
                        description: Set-based label requirements.
                        items:
                          description: One condition on one label.
                          properties:
                            key:
                              description: The label key.
                              type: string
                            operator:
                              description: In and NotIn compare with values, Exists and DoesNotExist test for the key. NotIn
                                also matches a missing label.
                              enum:
                              - In
                              - NotIn
                              - Exists
                              - DoesNotExist
                              type: string
                            values:
                              description: The values for In and NotIn; empty for Exists and DoesNotExist.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - key
                          - operator
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      matchLabels:
                        additionalProperties:
                          type: string
                        description: Labels that must have exactly these values.
                        type: object
                    type: object
                    x-kubernetes-map-type: atomic
                  whileAnnotated:
                    description: Hold the pod while its annotation karpenter.sh/do-not-disrupt or cluster-autoscaler.kubernetes.io/safe-to-evict
                      asks for it.
                    type: boolean
                  windows:
                    description: Hold the pod until one of these maintenance windows is open.
                    items:
                      description: A recurring period in which pods may be evicted.
                      properties:
                        days:
                          description: 'Days on which the window opens: Mon, Tue, Wed, Thu, Fri, Sat or Sun. Defaults to every
                            day.'
                          items:
                            type: string
                          maxItems: 7
                          type: array
                          x-kubernetes-list-type: atomic
                        for:
                          description: Elapsed time for which the window stays open, such as 3h; at most 168h. Required.
                          type: string
                        from:
                          description: Local time at which the window opens, such as 02:00. Required.
                          type: string
                        timeZone:
                          description: IANA time zone, such as Europe/Berlin. Defaults to UTC.
                          type: string
                      required:
                      - from
                      - for
                      type: object
                    maxItems: 20
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - atMost
                type: object
            required:
            - podSelector
            type: object
          status:
            default: {}
            description: The observed state of the policy. Written by the controller.
            properties:
              conditions:
                description: Effective is False if the policy does not protect every selected pod as it says. The message
                  gives each cause and its remedy.
                items:
                  description: A standard Kubernetes condition.
                  properties:
                    lastTransitionTime:
                      description: When status changed last.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: A human-readable explanation. May be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: A machine-readable reason in CamelCase.
                      maxLength: 1024
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: True, False or Unknown.
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      description: The condition's type, such as TargetEvicted. Unique in the list.
                      maxLength: 317
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  type: object
                maxItems: 100
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              matchedPods:
                description: The number of pods that the policy selects.
                format: int32
                minimum: 0
                type: integer
              observedGeneration:
                description: The metadata.generation that this status describes. At least 1; never decreases and is never
                  removed.
                format: int64
                minimum: 1
                type: integer
              podsWithoutResponders:
                description: The number of selected pods that lack one of the policy's responders, usually because they are
                  older than the policy. Finished and terminating pods do not count.
                format: int32
                minimum: 0
                type: integer
            type: object
            x-kubernetes-validations:
            - fieldPath: .observedGeneration
              message: may not be removed once set (rule kept-fields)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.observedGeneration) || has(self.observedGeneration)'
            - fieldPath: .observedGeneration
              message: may not be decreased (rule growing-fields)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.observedGeneration) || !has(self.observedGeneration) || self.observedGeneration >= oldSelf.observedGeneration'
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: spec must be set (rule required-fields)
          optionalOldSelf: true
          reason: FieldValueRequired
          rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: evictionholds.usher.dev
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: usher.dev
  names:
    kind: EvictionHold
    listKind: EvictionHoldList
    plural: evictionholds
    singular: evictionhold
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The held pod.
      jsonPath: .spec.pod.name
      name: Pod
      type: string
    - description: Its node.
      jsonPath: .spec.node
      name: Node
      type: string
    - description: Waiting, Responding, Released, Abandoned or Gone.
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: When the policies stop holding the pod at the latest.
      jsonPath: .status.limitTime
      name: Limit
      type: string
    - description: Why the hold is in this phase.
      jsonPath: .status.reason
      name: Reason
      type: string
    - description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Usher's record of a pod whose eviction it delays, named after the pod's UID. Only Usher writes it. The
          annotation usher.dev/release=true overrides the hold.
        properties:
          apiVersion:
            description: The API group and version, usher.dev/v1alpha1.
            type: string
          kind:
            description: Always EvictionHold.
            type: string
          metadata:
            type: object
          spec:
            description: The held pod.
            properties:
              node:
                description: The name of its node.
                type: string
              pod:
                description: Its name and UID.
                properties:
                  name:
                    description: Name of the pod.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type: string
                  uid:
                    description: metadata.uid of the pod, in lower case.
                    pattern: ^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$
                    type: string
                required:
                - name
                - uid
                type: object
                x-kubernetes-validations:
                - message: field is immutable (rule immutable-fields)
                  reason: FieldValueInvalid
                  rule: self == oldSelf
            required:
            - pod
            type: object
          status:
            default: {}
            description: The state of the hold.
            properties:
              autoscaler:
                description: Whether cluster-autoscaler was draining the node at that attempt.
                type: boolean
              callers:
                additionalProperties:
                  format: date-time
                  pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                  type: string
                description: The last recorded attempt of each user, by a digest of the name. The key pause has the time until
                  which the node's scale-down was disabled.
                type: object
              clocks:
                description: The times from which the limits count.
                properties:
                  attemptTime:
                    description: When the current drain began. For until.httpGet and keepAvailable, controller.waitLimit counts
                      from here.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                  policies:
                    description: When each policy's atMost starts, for each kind of condition that it has.
                    items:
                      description: One policy's atMost timeout.
                      properties:
                        condition:
                          description: Time, Work, Probe or Availability.
                          type: string
                        metTime:
                          description: Since when the condition has been met. until.httpGet counts as met until it fails.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                          type: string
                        policy:
                          description: The policy's kind and name.
                          type: string
                        startTime:
                          description: It is in the future while another policy holds the pod by an earlier kind.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                          type: string
                        startedBy:
                          description: The user or requester that started it.
                          type: string
                      required:
                      - startTime
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  startTime:
                    description: When the first timeout started. controller.waitLimit counts from here.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                  startedBy:
                    description: The user or requester that started the first timeout.
                    type: string
                type: object
              cordoned:
                description: Whether the node was cordoned at an attempt of this drain.
                type: boolean
              deferred:
                description: Whether Usher has disabled cluster-autoscaler's scale-down for this pod.
                type: boolean
              expired:
                description: Whether that limit has released the pod.
                type: boolean
              lastCallTime:
                description: The last recorded eviction attempt. An open request and a disabled scale-down count as attempts.
                  They are recorded at least every 5 minutes.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                type: string
              lastCaller:
                description: The user who made the last recorded eviction attempt.
                type: string
              limitTime:
                description: When the policies stop holding the pod at the latest.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                type: string
              nodeNotReadyTime:
                description: Since when the pod's node has not been ready.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                type: string
              phase:
                description: 'Waiting: a policy holds the pod, or Usher would deny its replacement. Responding: the pod waits
                  for its responders, or for its PDB before they start. It also has the EvictionRequest gate-POD_UID, whose
                  intent is Withdrawn while it waits for the PDB. Released: Usher no longer delays the eviction, but if a
                  PDB refuses it, a policy can hold the pod again. Abandoned: the drain has stopped, and atMost keeps counting.
                  Gone: the pod is terminating, has finished or has been deleted.'
                type: string
              probePassedTime:
                description: When until.httpGet last answered 200 while the pod was the next of its workload to go.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                type: string
              probeProblem:
                description: Why until.httpGet is not met.
                type: string
              reason:
                description: Why the hold is in this phase.
                type: string
              requested:
                description: Whether an EvictionRequest stands for the caller, who need not retry.
                type: boolean
              workload:
                description: What the controller has decided for keepAvailable.
                properties:
                  last:
                    description: Set if the pod is evicted last, because its eviction can take its workload down, or because
                      it can return only to its node.
                    properties:
                      after:
                        description: The namespace and name of the held pod with the latest limit, or only its UID if it is
                          in another namespace. It is empty while the drain's first evictions arrive.
                        type: string
                      limitTime:
                        description: When that wait ends at the latest.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                        type: string
                    type: object
                  name:
                    description: The workload's kind and name.
                    type: string
                  problem:
                    description: Why the workload cannot spare the pod. While this is set, turnTime allows no eviction.
                    type: string
                  protection:
                    description: Turns, Surge, PodDisruptionBudget or None. It is GoesLast while a pod that can return only
                      to its node waits for the other pods there.
                    type: string
                  ready:
                    description: The workload's ready pods at turnTime, or else the most during this wait. After turnTime,
                      the pod counts as unavailable until there are this many again.
                    format: int32
                    type: integer
                  size:
                    description: The workload's pods at turnTime. After the eviction, the pod counts as unavailable until
                      there are this many again, or as many as their owner wants.
                    format: int32
                    type: integer
                  turnTime:
                    description: When the workload could last spare this pod. That is valid for 10 seconds.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                type: object
            type: object
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: spec must be set (rule required-fields)
          optionalOldSelf: true
          reason: FieldValueRequired
          rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
    served: true
    storage: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: evictionrequests.lifecycle.k8s.io
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    api-approved.kubernetes.io: unapproved, installed by Usher where Kubernetes does not serve this group itself
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: lifecycle.k8s.io
  names:
    kind: EvictionRequest
    listKind: EvictionRequestList
    plural: evictionrequests
    singular: evictionrequest
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The pod to evict.
      jsonPath: .spec.target.pod.name
      name: Target
      type: string
    - description: AwaitingEviction, Succeeded, or the reason for the failure.
      jsonPath: .status.conditions[?(@.type=="Failed")].reason
      name: Status
      type: string
    - description: The name of the requester.
      jsonPath: .spec.requester
      name: Requester
      type: string
    - description: Eviction or Withdrawn.
      jsonPath: .spec.intent
      name: Intent
      type: string
    - description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Requests the graceful eviction of a pod. All requests for the same target share one Eviction; deleting
          a request withdraws it.
        properties:
          apiVersion:
            description: 'The version of the API: lifecycle.k8s.io/v1alpha1.'
            type: string
          kind:
            description: 'The kind of this object: EvictionRequest.'
            type: string
          metadata:
            type: object
          spec:
            description: The target, the requester and its intent.
            properties:
              intent:
                description: Eviction requests the eviction; Withdrawn withdraws the request. When every requester of a target
                  has withdrawn, the eviction is canceled. Required.
                enum:
                - Eviction
                - Withdrawn
                type: string
              requester:
                description: The requester's name, of the form <domain>/<name>, such as db.acme.io/failover. Domains below
                  k8s.io and kubernetes.io are reserved. Required and immutable.
                maxLength: 317
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                type: string
                x-kubernetes-validations:
                - message: field is immutable (rule immutable-fields)
                  reason: FieldValueInvalid
                  rule: self == oldSelf
                - message: domain names *.k8s.io, *.kubernetes.io are reserved; use your own domain (rule unreserved-domains)
                  reason: FieldValueInvalid
                  rule: '!self.matches(''^([^/]*[.])?(k8s[.]io|kubernetes[.]io)/'')'
              target:
                description: The object to evict. Required and immutable.
                properties:
                  pod:
                    description: A pod in the same namespace. Pods of a PodGroup cannot be evicted this way.
                    properties:
                      name:
                        description: Name of the pod.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      uid:
                        description: metadata.uid of the pod, in lower case.
                        pattern: ^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$
                        type: string
                    required:
                    - name
                    - uid
                    type: object
                type: object
                x-kubernetes-validations:
                - message: field is immutable (rule immutable-fields)
                  reason: FieldValueInvalid
                  rule: self == oldSelf
                - message: 'must have exactly one of: pod (rule one-target)'
                  reason: FieldValueInvalid
                  rule: '(has(self.pod) ? 1 : 0) == 1'
            type: object
            x-kubernetes-validations:
            - fieldPath: .target
              message: target must be set (rule required-fields)
              optionalOldSelf: true
              reason: FieldValueRequired
              rule: has(self.target) || (oldSelf.hasValue() && !has(oldSelf.value().target))
            - fieldPath: .requester
              message: requester must be set (rule required-fields)
              optionalOldSelf: true
              reason: FieldValueRequired
              rule: has(self.requester) || (oldSelf.hasValue() && !has(oldSelf.value().requester))
            - fieldPath: .intent
              message: intent must be set (rule required-fields)
              optionalOldSelf: true
              reason: FieldValueRequired
              rule: has(self.intent) || (oldSelf.hasValue() && !has(oldSelf.value().intent))
          status:
            default: {}
            description: The observed state of the request. Written by the controller.
            properties:
              conditions:
                description: TargetEvicted is True when the target is gone. Failed is True when the eviction ended without
                  that. At most 100 entries. They can revert when the target is requested again.
                items:
                  description: A standard Kubernetes condition.
                  properties:
                    lastTransitionTime:
                      description: When status changed last.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: A human-readable explanation. May be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: A machine-readable reason in CamelCase.
                      maxLength: 1024
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: True, False or Unknown.
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      description: The condition's type, such as TargetEvicted. Unique in the list.
                      maxLength: 317
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  type: object
                maxItems: 100
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              observedGeneration:
                description: The metadata.generation that this status describes. At least 1; never decreases and is never
                  removed.
                format: int64
                minimum: 1
                type: integer
            type: object
            x-kubernetes-validations:
            - fieldPath: .observedGeneration
              message: may not be removed once set (rule kept-fields)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.observedGeneration) || has(self.observedGeneration)'
            - fieldPath: .observedGeneration
              message: may not be decreased (rule growing-fields)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.observedGeneration) || !has(self.observedGeneration) || self.observedGeneration >= oldSelf.observedGeneration'
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: spec must be set (rule required-fields)
          optionalOldSelf: true
          reason: FieldValueRequired
          rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: evictions.lifecycle.k8s.io
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    api-approved.kubernetes.io: unapproved, installed by Usher where Kubernetes does not serve this group itself
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: lifecycle.k8s.io
  names:
    kind: Eviction
    listKind: EvictionList
    plural: evictions
    singular: eviction
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The pod to evict.
      jsonPath: .spec.target.pod.name
      name: Target
      type: string
    - description: AwaitingEviction, Succeeded, or the reason for the failure.
      jsonPath: .status.conditions[?(@.type=="Failed")].reason
      name: Status
      type: string
    - description: The current or last responder.
      jsonPath: .status.responders[0].name
      name: Active Responder
      type: string
    - description: The next responder to become Active.
      jsonPath: .status.targetResponders[?(@.state=="Inactive")].name
      name: Next Responder
      type: string
    - description: When the responder has finished, or expects to.
      jsonPath: .status.responders[0]['completionTime','expectedCompletionTime']
      name: Responder Finish
      type: string
    - description: The first requester with intent Eviction.
      jsonPath: .status.requesters[?(@.intent=="Eviction")].name
      name: Requesters
      type: string
    - description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: Time since the responder last reported.
      jsonPath: .status.responders[0].heartbeatTime
      name: Responder Heartbeat
      priority: 1
      type: date
    - description: The latest message.
      jsonPath: .status.responders[0].message
      name: Responder Status Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Tracks the eviction of one target. The controller creates it for the EvictionRequests of a target. Responders
          act one after another, highest priority first; each reports in its own entry of status.responders while its state
          is Active, and one that sends no heartbeat for 20 minutes is interrupted.
        properties:
          apiVersion:
            description: 'The version of the API: lifecycle.k8s.io/v1alpha1.'
            type: string
          kind:
            description: 'The kind of this object: Eviction.'
            type: string
          metadata:
            type: object
          spec:
            description: The target of the eviction.
            properties:
              target:
                description: The object to evict. Required and immutable.
                properties:
                  pod:
                    description: A pod in the same namespace. Pods of a PodGroup cannot be evicted this way.
                    properties:
                      name:
                        description: Name of the pod.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      uid:
                        description: metadata.uid of the pod, in lower case.
                        pattern: ^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$
                        type: string
                    required:
                    - name
                    - uid
                    type: object
                type: object
                x-kubernetes-validations:
                - message: field is immutable (rule immutable-fields)
                  reason: FieldValueInvalid
                  rule: self == oldSelf
                - message: 'must have exactly one of: pod (rule one-target)'
                  reason: FieldValueInvalid
                  rule: '(has(self.pod) ? 1 : 0) == 1'
            required:
            - target
            type: object
          status:
            default: {}
            description: The progress of the eviction. Written by the controller, except for the entries of responders.
            properties:
              conditions:
                description: TargetEvicted is True when the target is gone. Failed is True when the eviction ended without
                  that. At most 100 entries. Either of them is final once it is True.
                items:
                  description: A standard Kubernetes condition.
                  properties:
                    lastTransitionTime:
                      description: When status changed last.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: A human-readable explanation. May be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: A machine-readable reason in CamelCase.
                      maxLength: 1024
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: True, False or Unknown.
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      description: The condition's type, such as TargetEvicted. Unique in the list.
                      maxLength: 317
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  type: object
                maxItems: 100
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              observedGeneration:
                description: The metadata.generation that this status describes. At least 1; never decreases and is never
                  removed.
                format: int64
                minimum: 1
                type: integer
              requesters:
                description: All requesters, including withdrawn ones. A full list drops withdrawn requesters first.
                items:
                  description: A requester of the eviction.
                  properties:
                    intent:
                      description: Eviction requests the eviction; Withdrawn withdraws the request. When every requester of
                        a target has withdrawn, the eviction is canceled.
                      enum:
                      - Eviction
                      - Withdrawn
                      type: string
                    name:
                      description: The requester's name, of the form <domain>/<name>, such as db.acme.io/failover. Unique
                        in the list.
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                  required:
                  - name
                  - intent
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 100
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              responders:
                description: 'The responders'' reports: as many entries as targetResponders, with the same names. An entry
                  changes only while its responder is Active.'
                items:
                  description: One responder's progress report.
                  properties:
                    completionTime:
                      description: When the responder stopped working on the eviction, whether or not the target is gone.
                        Must be the current time when set; set once.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    expectedCompletionTime:
                      description: When the responder expects to complete; not in the past when set.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    heartbeatTime:
                      description: The responder's last heartbeat. Must be the current time when set; leave at least 20 seconds
                        between heartbeats.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: A human-readable progress message. At most 4000 characters.
                      maxLength: 4000
                      type: string
                    name:
                      description: The responder's name, of the form <domain>/<name>, such as db.acme.io/failover. Unique
                        in the list.
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                    startTime:
                      description: When the responder became Active. Set by the controller, once.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - fieldPath: .startTime
                    message: may not be changed or removed once set (rule set-once-fields)
                    reason: FieldValueInvalid
                    rule: '!has(oldSelf.startTime) || (has(self.startTime) && int(self.startTime) == int(oldSelf.startTime))'
                  - fieldPath: .completionTime
                    message: may not be changed or removed once set (rule set-once-fields)
                    reason: FieldValueInvalid
                    rule: '!has(oldSelf.completionTime) || (has(self.completionTime) && int(self.completionTime) == int(oldSelf.completionTime))'
                  - fieldPath: .heartbeatTime
                    message: may not be decreased or removed (rule heartbeat-times)
                    reason: FieldValueInvalid
                    rule: '!has(oldSelf.heartbeatTime) || (has(self.heartbeatTime) && int(self.heartbeatTime) >= int(oldSelf.heartbeatTime))'
                  - fieldPath: .heartbeatTime
                    message: may not be set without startTime or before it (rule heartbeat-times)
                    optionalOldSelf: true
                    reason: FieldValueInvalid
                    rule: '!has(self.heartbeatTime) || (has(self.startTime) && int(self.heartbeatTime) >= int(self.startTime))
                      || (oldSelf.hasValue() && has(oldSelf.value().heartbeatTime) && int(self.heartbeatTime) == int(timestamp(dyn(oldSelf.value().heartbeatTime))))'
                  - fieldPath: .expectedCompletionTime
                    message: may not be set without startTime or before it (rule expected-completion-times)
                    optionalOldSelf: true
                    reason: FieldValueInvalid
                    rule: '!has(self.expectedCompletionTime) || (has(self.startTime) && int(self.expectedCompletionTime) >=
                      int(self.startTime)) || (oldSelf.hasValue() && has(oldSelf.value().expectedCompletionTime) && int(self.expectedCompletionTime)
                      == int(timestamp(dyn(oldSelf.value().expectedCompletionTime))))'
                  - fieldPath: .completionTime
                    message: may not be set without startTime or before it (rule completion-times)
                    optionalOldSelf: true
                    reason: FieldValueInvalid
                    rule: '!has(self.completionTime) || (has(self.startTime) && int(self.completionTime) >= int(self.startTime))
                      || (oldSelf.hasValue() && has(oldSelf.value().completionTime) && int(self.completionTime) == int(timestamp(dyn(oldSelf.value().completionTime))))'
                maxItems: 11
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              targetResponders:
                description: The responders, with priority and state. At most one is Active. The names are fixed once they
                  are set.
                items:
                  description: A responder's priority and state.
                  properties:
                    name:
                      description: The responder's name, of the form <domain>/<name>, such as db.acme.io/failover. Unique
                        in the list.
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                    priority:
                      description: Higher priorities act first; ties sort by domain, from right to left. From 1000 to 100000;
                        the pod's own controller takes 10000, imperative-eviction.k8s.io/evictor has 100. Required and immutable.
                      format: int32
                      maximum: 100000
                      minimum: 0
                      type: integer
                    state:
                      description: 'Inactive: waiting for its turn. Active: working. Interrupted: its heartbeat timed out.
                        Canceled: all requesters withdrew. Completed: it reported a completionTime.'
                      enum:
                      - Inactive
                      - Active
                      - Interrupted
                      - Canceled
                      - Completed
                      type: string
                  required:
                  - name
                  - state
                  type: object
                  x-kubernetes-map-type: atomic
                  x-kubernetes-validations:
                  - fieldPath: .priority
                    message: priority must be set (rule required-fields)
                    optionalOldSelf: true
                    reason: FieldValueRequired
                    rule: has(self.priority) || (oldSelf.hasValue() && !has(oldSelf.value().priority))
                  - fieldPath: .priority
                    message: may not be changed or removed once set (rule set-once-fields)
                    reason: FieldValueInvalid
                    rule: '!has(oldSelf.priority) || (has(self.priority) && self.priority == oldSelf.priority)'
                  - fieldPath: .priority
                    message: must be at least 1000, or 100 for 'imperative-eviction.k8s.io/evictor' (rule responder-priorities)
                    reason: FieldValueInvalid
                    rule: '!has(self.priority) || self.priority < 0 || (self.name == ''imperative-eviction.k8s.io/evictor''
                      ? self.priority == 100 : self.priority >= 1000)'
                maxItems: 11
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                x-kubernetes-validations:
                - message: may not have more than one 'Active' entry (rule responder-states)
                  reason: FieldValueInvalid
                  rule: size(self.filter(a, (has(a.state) && a.state in ['Active']))) <= 1
            type: object
            x-kubernetes-validations:
            - fieldPath: .observedGeneration
              message: may not be removed once set (rule kept-fields)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.observedGeneration) || has(self.observedGeneration)'
            - fieldPath: .observedGeneration
              message: may not be decreased (rule growing-fields)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.observedGeneration) || !has(self.observedGeneration) || self.observedGeneration >= oldSelf.observedGeneration'
            - fieldPath: .conditions
              message: a true TargetEvicted or Failed must stay True and keep its reason (rule final-conditions)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.conditions) || oldSelf.conditions.all(o, !(o.type in [''Failed'', ''TargetEvicted''] &&
                (has(o.status) && o.status == ''True'')) || (has(self.conditions) && self.conditions.exists(n, n.type == o.type
                && !(has(n.status) && n.status == ''False'') && (has(n.reason) ? has(o.reason) && n.reason == o.reason : !has(o.reason)))))'
            - fieldPath: .targetResponders
              message: must keep the number and the names of its entries (rule fixed-target-responders)
              reason: FieldValueInvalid
              rule: ((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders) &&
                self.targetResponders == oldSelf.targetResponders) || !(has(oldSelf.targetResponders) && size(oldSelf.targetResponders)
                > 0) || (has(self.targetResponders) && (size(self.targetResponders) == size(oldSelf.targetResponders) && sets.contains(self.targetResponders.map(x,
                x.name), oldSelf.targetResponders.map(x, x.name))))
            - fieldPath: .responders
              message: must have exactly the names of status.targetResponders (rule matching-responders)
              reason: FieldValueInvalid
              rule: 'has(self.targetResponders) && size(self.targetResponders) > 0 ? has(self.responders) && (size(self.responders)
                == size(self.targetResponders) && sets.contains(self.responders.map(x, x.name), self.targetResponders.map(x,
                x.name))) : !has(self.responders) || size(self.responders) == 0'
            - fieldPath: .targetResponders
              message: must start with the highest priority 'Active' and all others 'Inactive' (rule responder-states)
              reason: FieldValueInvalid
              rule: (has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) || !has(self.targetResponders) ||
                size(self.targetResponders) == 0 || (self.targetResponders.all(n, (has(n.state) && n.state in ['Active', 'Inactive']))
                && ( (has(self.conditions) && self.conditions.exists(c, c.type in ['Failed', 'TargetEvicted'] && (has(c.status)
                && c.status == 'True'))) || self.targetResponders.exists(a, (has(a.state) && a.state in ['Active']) && self.targetResponders.all(n,
                !has(n.priority) || !has(a.priority) || n.priority <= a.priority))))
            - fieldPath: .targetResponders
              message: must keep the states of processed entries, and may move the others only from 'Inactive' to 'Active'
                to a processed state (rule responder-states)
              reason: FieldValueInvalid
              rule: '((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders)
                && self.targetResponders == oldSelf.targetResponders) || !(((has(oldSelf.targetResponders) && size(oldSelf.targetResponders)
                > 0) && oldSelf.targetResponders.all(o, has(o.priority))) && oldSelf.targetResponders.exists_one(a, (has(a.state)
                && a.state in [''Active'']))) || !(has(self.targetResponders) && size(self.targetResponders) <= 11 && self.targetResponders.all(a,
                self.targetResponders.exists_one(b, b.name == a.name)) && has(self.responders) && size(self.responders) <=
                11 && self.responders.all(a, self.responders.exists_one(b, b.name == a.name))) || oldSelf.targetResponders.all(o,
                (has(o.state) && o.state in [''Active'']) ? self.targetResponders.exists(n, n.name == o.name && (has(n.state)
                && n.state in [''Active'', ''Canceled'', ''Completed'', ''Interrupted''])) : oldSelf.targetResponders.exists(a,
                (has(a.state) && a.state in [''Active'']) && a.priority < o.priority) ? self.targetResponders.exists(n, n.name
                == o.name && (has(n.state) ? has(o.state) && n.state == o.state : !has(o.state))) : self.targetResponders.exists(n,
                n.name == o.name && ((has(n.state) && n.state in [''Active'', ''Inactive'']) || (has(n.state) ? has(o.state)
                && n.state == o.state : !has(o.state)))))'
            - fieldPath: .targetResponders
              message: must make the next entry 'Active' when one leaves 'Active' (rule responder-states)
              reason: FieldValueInvalid
              rule: ((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders) &&
                self.targetResponders == oldSelf.targetResponders) || !(((has(oldSelf.targetResponders) && size(oldSelf.targetResponders)
                > 0) && oldSelf.targetResponders.all(o, has(o.priority))) && oldSelf.targetResponders.exists_one(a, (has(a.state)
                && a.state in ['Active']))) || !(has(self.targetResponders) && size(self.targetResponders) <= 11 && self.targetResponders.all(a,
                self.targetResponders.exists_one(b, b.name == a.name)) && has(self.responders) && size(self.responders) <=
                11 && self.responders.all(a, self.responders.exists_one(b, b.name == a.name))) || (has(self.conditions) &&
                self.conditions.exists(c, c.type in ['Failed', 'TargetEvicted'] && (has(c.status) && c.status == 'True')))
                || self.targetResponders.exists(a, (has(a.state) && a.state in ['Active'])) || !oldSelf.targetResponders.exists(a,
                (has(a.state) && a.state in ['Active']) && oldSelf.targetResponders.exists(o, o.priority < a.priority))
            - fieldPath: .targetResponders
              message: may not change when no entry is 'Active' (rule responder-states)
              reason: FieldValueInvalid
              rule: '((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders)
                && self.targetResponders == oldSelf.targetResponders) || !(((has(oldSelf.targetResponders) && size(oldSelf.targetResponders)
                > 0) && oldSelf.targetResponders.all(o, has(o.priority))) && !oldSelf.targetResponders.exists(a, (has(a.state)
                && a.state in [''Active'']))) || !(has(self.targetResponders) && size(self.targetResponders) <= 11 && self.targetResponders.all(a,
                self.targetResponders.exists_one(b, b.name == a.name)) && has(self.responders) && size(self.responders) <=
                11 && self.responders.all(a, self.responders.exists_one(b, b.name == a.name))) || (!self.targetResponders.exists(a,
                (has(a.state) && a.state in [''Active''])) && (!( (has(self.conditions) && self.conditions.exists(c, c.type
                in [''Failed'', ''TargetEvicted''] && (has(c.status) && c.status == ''True''))) || oldSelf.targetResponders.all(o,
                (has(o.state) && o.state in [''Canceled'', ''Completed'', ''Interrupted'']))) || oldSelf.targetResponders.all(o,
                self.targetResponders.exists(n, n.name == o.name && (has(n.state) ? has(o.state) && n.state == o.state : !has(o.state))))))'
            - fieldPath: .targetResponders
              message: a 'Completed' entry must have a completionTime in status.responders (rule reported-completion)
              reason: FieldValueInvalid
              rule: ((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders) &&
                self.targetResponders == oldSelf.targetResponders) || !(has(self.targetResponders) && size(self.targetResponders)
                <= 11 && self.targetResponders.all(a, self.targetResponders.exists_one(b, b.name == a.name)) && has(self.responders)
                && size(self.responders) <= 11 && self.responders.all(a, self.responders.exists_one(b, b.name == a.name)))
                || self.targetResponders.all(t, !(has(t.state) && t.state in ['Completed']) || self.responders.exists(r, r.name
                == t.name && has(r.completionTime)))
            - fieldPath: .responders
              message: an entry may change only while its responder is 'Active' (rule active-reports)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.responders) || !has(self.responders) || oldSelf.responders.all(o, o in self.responders ||
                !has(self.targetResponders) || self.targetResponders.exists(t, t.name == o.name && (has(t.state) && t.state
                in [''Active''])) || self.responders.all(n, n.name != o.name || ((has(n.name) ? has(o.name) && n.name == o.name
                : !has(o.name)) && (has(n.startTime) ? has(o.startTime) && int(n.startTime) == int(o.startTime) : !has(o.startTime))
                && (has(n.heartbeatTime) ? has(o.heartbeatTime) && int(n.heartbeatTime) == int(o.heartbeatTime) : !has(o.heartbeatTime))
                && (has(n.expectedCompletionTime) ? has(o.expectedCompletionTime) && int(n.expectedCompletionTime) == int(o.expectedCompletionTime)
                : !has(o.expectedCompletionTime)) && (has(n.completionTime) ? has(o.completionTime) && int(n.completionTime)
                == int(o.completionTime) : !has(o.completionTime)) && (has(n.message) ? has(o.message) && n.message == o.message
                : !has(o.message)))))'
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: spec must be set (rule required-fields)
          optionalOldSelf: true
          reason: FieldValueRequired
          rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: responderpolicies.usher.dev
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: usher.dev
  names:
    kind: ResponderPolicy
    listKind: ResponderPolicyList
    plural: responderpolicies
    singular: responderpolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The first responder.
      jsonPath: .spec.responders[0].name
      name: Responder
      type: string
    - description: The priority of the first responder.
      jsonPath: .spec.responders[0].priority
      name: Priority
      type: integer
    - description: The number of pods that the policy selects.
      jsonPath: .status.matchedPods
      name: Matched Pods
      type: integer
    - description: The number of selected pods that lack one of the policy's responders.
      jsonPath: .status.podsWithoutResponders
      name: Without Responders
      type: integer
    - description: Effective, or the first reason why the policy is not.
      jsonPath: .status.conditions[?(@.type=="Effective")].reason
      name: Status
      type: string
    - description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Delays evictions in its namespace, and adds responders to new pods. Its responders come before those
          of ClusterResponderPolicies; policies of one kind apply in name order.
        properties:
          apiVersion:
            description: 'The version of the API: usher.dev/v1alpha1.'
            type: string
          kind:
            description: 'The kind of this object: ResponderPolicy.'
            type: string
          metadata:
            type: object
          spec:
            description: The pods to select, and how to protect them.
            properties:
              podSelector:
                description: Selects pods by label; {} selects every pod. Required.
                properties:
                  matchExpressions:
                    description: Set-based label requirements.
                    items:
                      description: One condition on one label.
                      properties:
                        key:
                          description: The label key.
                          maxLength: 317
                          type: string
                        operator:
                          description: In and NotIn compare with values, Exists and DoesNotExist test for the key. NotIn also
                            matches a missing label.
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: The values for In and NotIn; empty for Exists and DoesNotExist.
                          items:
                            maxLength: 63
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 50
                    type: array
                    x-kubernetes-list-type: atomic
                    x-kubernetes-validations:
                    - message: must have at most 1000 values in total (rule size-limits)
                      optionalOldSelf: true
                      reason: FieldValueInvalid
                      rule: 'oldSelf.hasValue() || self.map(e, has(e.values) ? size(e.values) : 0).sum() <= 1000'
                    - message: must have at most 1000 values in total (rule size-limits)
                      reason: FieldValueInvalid
                      rule: 'self == oldSelf || self.map(e, has(e.values) ? size(e.values) : 0).sum() <= 1000 || self.map(e,
                        has(e.values) ? size(e.values) : 0).sum() <= oldSelf.map(e, has(e.values) ? size(e.values) : 0).sum()'
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      type: string
                    description: Labels that must have exactly these values.
                    maxProperties: 50
                    type: object
                    x-kubernetes-validations:
                    - message: keys may not be more than 317 characters (rule size-limits)
                      optionalOldSelf: true
                      reason: FieldValueInvalid
                      rule: (oldSelf.hasValue() && self == oldSelf.value()) || self.all(key, size(key) <= 317)
                type: object
                x-kubernetes-map-type: atomic
              responders:
                description: Responders to add to new pods, up to 10 per pod. An entry with the same name in the pod or in
                  an earlier policy takes precedence.
                items:
                  description: A responder as a pod registers it.
                  properties:
                    name:
                      description: The responder's name, of the form <domain>/<name>, such as db.acme.io/failover. Domains
                        below k8s.io and kubernetes.io are reserved. Unique in the list.
                      maxLength: 317
                      type: string
                      x-kubernetes-validations:
                      - message: domain names *.k8s.io, *.kubernetes.io are reserved; use your own domain (rule unreserved-domains)
                        reason: FieldValueInvalid
                        rule: '!self.matches(''^([^/]*[.])?(k8s[.]io|kubernetes[.]io)/'')'
                      - message: 'must be ''<domain>/<name>'': a lower case DNS subdomain, one ''/'', and a name of at most
                          63 alphanumeric characters, ''-'', ''_'' or ''.'' that starts and ends with an alphanumeric character
                          (for example ''db.acme.io/failover'') (rule prefixed-keys)'
                        reason: FieldValueInvalid
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')
                    priority:
                      description: The priority, from 1000 to 100000; higher ones act first, the pod's own controller has
                        10000. Required.
                      format: int32
                      maximum: 100000
                      minimum: 1000
                      type: integer
                  required:
                  - name
                  - priority
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              wait:
                description: Delays the eviction of the selected pods, including those that already run.
                properties:
                  atMost:
                    description: Longest wait, such as 4h or 7d, counted from the first attempt to evict the pod. The cluster's
                      administrator can set a lower limit. Required.
                    maxLength: 64
                    type: string
                  keepAvailable:
                    description: Hold a ready pod while its workload cannot spare it. Without a PodDisruptionBudget, a quarter
                      of a workload's pods, rounded up, may be unavailable. If surge is enabled, the only pod of a Deployment
                      is replaced first.
                    type: boolean
                  minAge:
                    description: Hold the pod until it is this old, such as 30m.
                    maxLength: 64
                    type: string
                  until:
                    description: Hold the pod until it answers that it is safe to evict.
                    properties:
                      httpGet:
                        description: Hold the pod until this endpoint on its own IP answers 200. The cluster's administrator
                          must set controller.waitProbes. Required.
                        properties:
                          path:
                            description: The path, such as /safe-to-evict, with an optional query. Defaults to /.
                            maxLength: 1024
                            type: string
                          port:
                            description: Name or number of a port that a container of the pod declares. Required.
                            maxLength: 64
                            x-kubernetes-int-or-string: true
                        required:
                        - port
                        type: object
                    required:
                    - httpGet
                    type: object
                  while:
                    description: Hold the pod while its current labels match; {} holds it until it ends.
                    properties:
                      matchExpressions:
                        description: Set-based label requirements.
                        items:
                          description: One condition on one label.
                          properties:
                            key:
                              description: The label key.
                              maxLength: 317
                              type: string
                            operator:
                              description: In and NotIn compare with values, Exists and DoesNotExist test for the key. NotIn
                                also matches a missing label.
                              enum:
                              - In
                              - NotIn
                              - Exists
                              - DoesNotExist
                              type: string
                            values:
                              description: The values for In and NotIn; empty for Exists and DoesNotExist.
                              items:
                                maxLength: 63
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - key
                          - operator
                          type: object
                        maxItems: 50
                        type: array
                        x-kubernetes-list-type: atomic
                        x-kubernetes-validations:
                        - message: must have at most 1000 values in total (rule size-limits)
                          optionalOldSelf: true
                          reason: FieldValueInvalid
                          rule: 'oldSelf.hasValue() || self.map(e, has(e.values) ? size(e.values) : 0).sum() <= 1000'
                        - message: must have at most 1000 values in total (rule size-limits)
                          reason: FieldValueInvalid
                          rule: 'self == oldSelf || self.map(e, has(e.values) ? size(e.values) : 0).sum() <= 1000 || self.map(e,
                            has(e.values) ? size(e.values) : 0).sum() <= oldSelf.map(e, has(e.values) ? size(e.values) : 0).sum()'
                      matchLabels:
                        additionalProperties:
                          maxLength: 63
                          type: string
                        description: Labels that must have exactly these values.
                        maxProperties: 50
                        type: object
                        x-kubernetes-validations:
                        - message: keys may not be more than 317 characters (rule size-limits)
                          optionalOldSelf: true
                          reason: FieldValueInvalid
                          rule: (oldSelf.hasValue() && self == oldSelf.value()) || self.all(key, size(key) <= 317)
                    type: object
                    x-kubernetes-map-type: atomic
                  whileAnnotated:
                    description: Hold the pod while its annotation karpenter.sh/do-not-disrupt or cluster-autoscaler.kubernetes.io/safe-to-evict
                      asks for it.
                    type: boolean
                  windows:
                    description: Hold the pod until one of these maintenance windows is open.
                    items:
                      description: A recurring period in which pods may be evicted.
                      properties:
                        days:
                          description: 'Days on which the window opens: Mon, Tue, Wed, Thu, Fri, Sat or Sun. Defaults to every
                            day.'
                          items:
                            maxLength: 64
                            type: string
                          maxItems: 7
                          type: array
                          x-kubernetes-list-type: atomic
                        for:
                          description: Elapsed time for which the window stays open, such as 3h; at most 168h. Required.
                          maxLength: 64
                          type: string
                        from:
                          description: Local time at which the window opens, such as 02:00. Required.
                          maxLength: 64
                          type: string
                        timeZone:
                          description: IANA time zone, such as Europe/Berlin. Defaults to UTC.
                          maxLength: 64
                          type: string
                      required:
                      - from
                      - for
                      type: object
                    maxItems: 20
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - atMost
                type: object
            required:
            - podSelector
            type: object
          status:
            default: {}
            description: The observed state of the policy. Written by the controller.
            properties:
              conditions:
                description: Effective is False if the policy does not protect every selected pod as it says. The message
                  gives each cause and its remedy.
                items:
                  description: A standard Kubernetes condition.
                  properties:
                    lastTransitionTime:
                      description: When status changed last.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: A human-readable explanation. May be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that the condition describes.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: A machine-readable reason in CamelCase.
                      maxLength: 1024
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: True, False or Unknown.
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      type: string
                    type:
                      description: The condition's type, such as TargetEvicted. Unique in the list.
                      maxLength: 317
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  type: object
                maxItems: 100
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              matchedPods:
                description: The number of pods that the policy selects.
                format: int32
                minimum: 0
                type: integer
              observedGeneration:
                description: The metadata.generation that this status describes. At least 1; never decreases and is never
                  removed.
                format: int64
                minimum: 1
                type: integer
              podsWithoutResponders:
                description: The number of selected pods that lack one of the policy's responders, usually because they are
                  older than the policy. Finished and terminating pods do not count.
                format: int32
                minimum: 0
                type: integer
            type: object
            x-kubernetes-validations:
            - fieldPath: .observedGeneration
              message: may not be removed once set (rule kept-fields)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.observedGeneration) || has(self.observedGeneration)'
            - fieldPath: .observedGeneration
              message: may not be decreased (rule growing-fields)
              reason: FieldValueInvalid
              rule: '!has(oldSelf.observedGeneration) || !has(self.observedGeneration) || self.observedGeneration >= oldSelf.observedGeneration'
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: spec must be set (rule required-fields)
          optionalOldSelf: true
          reason: FieldValueRequired
          rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
    served: true
    storage: true
    subresources:
      status: {}
