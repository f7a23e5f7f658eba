apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: evictionholds.usher.dev
spec:
  group: usher.dev
  scope: Namespaced
  names:
    kind: EvictionHold
    listKind: EvictionHoldList
    plural: evictionholds
    singular: evictionhold
  versions:
  - name: v1alpha1
    served: true
    storage: true
    additionalPrinterColumns:
    - name: Pod
      type: string
      description: The held pod.
      jsonPath: .spec.pod.name
    - name: Node
      type: string
      description: Its node.
      jsonPath: .spec.node
    - name: Phase
      type: string
      description: Waiting, Responding, Released, Abandoned or Gone.
      jsonPath: .status.phase
    - name: Limit
      type: string
      description: When the policies stop holding the pod at the latest.
      jsonPath: .status.limitTime
    - name: Reason
      type: string
      description: Why the hold is in this phase.
      jsonPath: .status.reason
    - name: Age
      type: date
      description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Usher's record of a pod whose eviction it delays, named after the pod's UID. Only
          Usher writes it. The annotation usher.dev/release=true overrides the hold.
        properties:
          apiVersion:
            type: string
            description: The API group and version, usher.dev/v1alpha1.
          kind:
            type: string
            description: Always EvictionHold.
          metadata:
            type: object
          spec:
            type: object
            description: The held pod.
            required:
            - pod
            properties:
              pod:
                type: object
                description: Its name and UID.
                required:
                - name
                - uid
                properties:
                  name:
                    type: string
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    description: Name of the pod.
                  uid:
                    type: string
                    pattern: ^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$
                    description: metadata.uid of the pod, in lower case.
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: field is immutable (rule immutable-fields)
                  reason: FieldValueInvalid
              node:
                type: string
                description: The name of its node.
          status:
            type: object
            description: The state of the hold.
            properties:
              phase:
                type: string
                description: 'Waiting: a policy holds the pod, or Usher would deny its replacement. Responding:
                  the pod waits for its responders, or for its PDB before they start. It also has the
                  EvictionRequest gate-POD_UID, whose intent is Withdrawn while it waits for the PDB.
                  Released: Usher no longer delays the eviction, but if a PDB refuses it, a policy can
                  hold the pod again. Abandoned: the drain has stopped, and atMost keeps counting. Gone:
                  the pod is terminating, has finished or has been deleted.'
              reason:
                type: string
                description: Why the hold is in this phase.
              limitTime:
                type: string
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                description: When the policies stop holding the pod at the latest.
              expired:
                type: boolean
                description: Whether that limit has released the pod.
              clocks:
                type: object
                description: The times from which the limits count.
                properties:
                  startTime:
                    type: string
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    description: When the first timeout started. controller.waitLimit counts from here.
                  attemptTime:
                    type: string
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    description: When the current drain began. For until.httpGet and keepAvailable, controller.waitLimit
                      counts from here.
                  startedBy:
                    type: string
                    description: The user or requester that started the first timeout.
                  policies:
                    type: array
                    items:
                      type: object
                      description: One policy's atMost timeout.
                      required:
                      - startTime
                      properties:
                        policy:
                          type: string
                          description: The policy's kind and name.
                        condition:
                          type: string
                          description: Time, Work, Probe or Availability.
                        startTime:
                          type: string
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                          description: It is in the future while another policy holds the pod by an earlier
                            kind.
                        startedBy:
                          type: string
                          description: The user or requester that started it.
                        metTime:
                          type: string
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                          description: Since when the condition has been met. until.httpGet counts as
                            met until it fails.
                    x-kubernetes-list-type: atomic
                    description: When each policy's atMost starts, for each kind of condition that it
                      has.
              lastCallTime:
                type: string
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                description: The last recorded eviction attempt. An open request and a disabled scale-down
                  count as attempts. They are recorded at least every 5 minutes.
              lastCaller:
                type: string
                description: The user who made the last recorded eviction attempt.
              callers:
                type: object
                additionalProperties:
                  type: string
                  format: date-time
                  pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                description: The last recorded attempt of each user, by a digest of the name. The key
                  pause has the time until which the node's scale-down was disabled.
              requested:
                type: boolean
                description: Whether an EvictionRequest stands for the caller, who need not retry.
              cordoned:
                type: boolean
                description: Whether the node was cordoned at an attempt of this drain.
              autoscaler:
                type: boolean
                description: Whether cluster-autoscaler was draining the node at that attempt.
              deferred:
                type: boolean
                description: Whether Usher has disabled cluster-autoscaler's scale-down for this pod.
              nodeNotReadyTime:
                type: string
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                description: Since when the pod's node has not been ready.
              probePassedTime:
                type: string
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                description: When until.httpGet last answered 200 while the pod was the next of its workload
                  to go.
              probeProblem:
                type: string
                description: Why until.httpGet is not met.
              workload:
                type: object
                description: What the controller has decided for keepAvailable.
                properties:
                  name:
                    type: string
                    description: The workload's kind and name.
                  protection:
                    type: string
                    description: Turns, Surge, PodDisruptionBudget or None. It is GoesLast while a pod
                      that can return only to its node waits for the other pods there.
                  turnTime:
                    type: string
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    description: When the workload could last spare this pod. That is valid for 10 seconds.
                  size:
                    type: integer
                    format: int32
                    description: The workload's pods at turnTime. After the eviction, the pod counts as
                      unavailable until there are this many again, or as many as their owner wants.
                  problem:
                    type: string
                    description: Why the workload cannot spare the pod. While this is set, turnTime allows
                      no eviction.
                  ready:
                    type: integer
                    format: int32
                    description: The workload's ready pods at turnTime, or else the most during this wait.
                      After turnTime, the pod counts as unavailable until there are this many again.
                  last:
                    type: object
                    description: Set if the pod is evicted last, because its eviction can take its workload
                      down, or because it can return only to its node.
                    properties:
                      after:
                        type: string
                        description: The namespace and name of the held pod with the latest limit, or
                          only its UID if it is in another namespace. It is empty while the drain's first
                          evictions arrive.
                      limitTime:
                        type: string
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                        description: When that wait ends at the latest.
            default: {}
        x-kubernetes-validations:
        - rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
          message: spec must be set (rule required-fields)
          reason: FieldValueRequired
          fieldPath: .spec
          optionalOldSelf: true
