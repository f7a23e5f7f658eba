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
    app.kubernetes.io/version: 0.2.0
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
    - description: The first that is registered.
      jsonPath: .spec.responders[0].name
      name: Responder
      type: string
    - description: Its priority.
      jsonPath: .spec.responders[0].priority
      name: Priority
      type: integer
    - description: How many pods there are that the policy is about.
      jsonPath: .status.matchedPods
      name: Matched Pods
      type: integer
    - description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Registers responders for new pods of many namespaces. Comes after every ResponderPolicy; equals come
          by name. Pods that exist already are left alone.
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
            description: Which pods get which responders.
            properties:
              namespaceSelector:
                description: Labels of the namespaces in which pods are meant; all namespaces where it is missing.
                properties:
                  matchExpressions:
                    description: Conditions of other kinds.
                    items:
                      description: One condition on one label.
                      properties:
                        key:
                          description: The label.
                          type: string
                        operator:
                          description: In and NotIn compare with values, Exists and DoesNotExist ask for the label itself.
                            NotIn holds where the label is missing, too.
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: What to compare with; none for Exists and DoesNotExist.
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
                description: Labels of the pods that the policy is about; {} means every pod. Required.
                properties:
                  matchExpressions:
                    description: Conditions of other kinds.
                    items:
                      description: One condition on one label.
                      properties:
                        key:
                          description: The label.
                          type: string
                        operator:
                          description: In and NotIn compare with values, Exists and DoesNotExist ask for the label itself.
                            NotIn holds where the label is missing, too.
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: What to compare with; none for Exists and DoesNotExist.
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
                description: What is registered for these pods when they are created, within the 10 places that a pod has.
                  A responder that the pod names itself, or a policy before this one, stays as it is.
                items:
                  description: A responder as a pod registers it.
                  properties:
                    name:
                      description: Who responds, of the form <domain>/<name>, such as db.acme.io/failover. Domains below k8s.io
                        and kubernetes.io are reserved. Unique in the list.
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                      x-kubernetes-validations:
                      - message: domain names *.k8s.io, *.kubernetes.io are reserved; use your own domain (rule unreserved-domains)
                        reason: FieldValueInvalid
                        rule: '!self.matches(''^([^/]*[.])?(k8s[.]io|kubernetes[.]io)/'')'
                    priority:
                      description: Its place in the order, from 1000 to 100000; higher ones act first, the pod's own controller
                        has 10000. Required.
                      format: int32
                      maximum: 100000
                      minimum: 0
                      type: integer
                      x-kubernetes-validations:
                      - message: must be at least 1000 (rule unreserved-priorities)
                        reason: FieldValueInvalid
                        rule: self < 0 || self >= 1000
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
                description: Delays the eviction of the selected pods with Usher's built-in wait responder.
                properties:
                  atMost:
                    description: Longest wait, such as 4h, counted from the start of the responder's turn. The cluster's administrator
                      can set a lower limit. Required.
                    type: string
                  minAge:
                    description: Hold the pod until it is this old, such as 30m.
                    type: string
                  while:
                    description: Hold the pod while its current labels match; {} holds it until it ends.
                    properties:
                      matchExpressions:
                        description: Conditions of other kinds.
                        items:
                          description: One condition on one label.
                          properties:
                            key:
                              description: The label.
                              type: string
                            operator:
                              description: In and NotIn compare with values, Exists and DoesNotExist ask for the label itself.
                                NotIn holds where the label is missing, too.
                              enum:
                              - In
                              - NotIn
                              - Exists
                              - DoesNotExist
                              type: string
                            values:
                              description: What to compare with; none for Exists and DoesNotExist.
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
            description: What has become of the policy. Written by the controller.
            properties:
              matchedPods:
                description: How many pods there are that the policy is about.
                format: int32
                minimum: 0
                type: integer
              observedGeneration:
                description: The metadata.generation that this status speaks about. At least 1; never decreases and is never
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
  name: evictionrequests.lifecycle.k8s.io
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.2.0
  annotations:
    api-approved.kubernetes.io: unapproved, installed by Usher where Kubernetes does not serve this group itself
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
    - description: AwaitingEviction, Succeeded, or why it has come to nothing.
      jsonPath: .status.conditions[?(@.type=="Failed")].reason
      name: Status
      type: string
    - description: Who asks.
      jsonPath: .spec.requester
      name: Requester
      type: string
    - description: What the requester wants.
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
        description: Somebody asks for a pod to be evicted gracefully. All requests for the same target share one Eviction;
          deleting a request withdraws it.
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
            description: Who wants which target gone.
            properties:
              intent:
                description: What the requester wants. Eviction asks for the target to go; Withdrawn no longer does. When
                  every requester of a target has withdrawn, the eviction is canceled. Required.
                enum:
                - Eviction
                - Withdrawn
                type: string
              requester:
                description: Who asks, of the form <domain>/<name>, such as db.acme.io/failover. Domains below k8s.io and
                  kubernetes.io are reserved. Required; can't be changed.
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
                description: What is to be evicted. Required; can't be changed.
                properties:
                  pod:
                    description: A pod in the same namespace. Pods of a PodGroup can't be evicted this way.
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
            description: What has become of the request. Written by the controller.
            properties:
              conditions:
                description: How the eviction stands. TargetEvicted says whether the target is gone, Failed whether nobody
                  tries any more. At most 100 entries. They may go back when the target is requested again.
                items:
                  description: One aspect of the state.
                  properties:
                    lastTransitionTime:
                      description: When status changed last.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: Why, in words for people. May be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that the condition speaks about.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Why, in one word for programs.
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
                      description: Which aspect, such as TargetEvicted. Unique in the list.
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
                description: The metadata.generation that this status speaks about. At least 1; never decreases and is never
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
    app.kubernetes.io/version: 0.2.0
  annotations:
    api-approved.kubernetes.io: unapproved, installed by Usher where Kubernetes does not serve this group itself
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
    - description: AwaitingEviction, Succeeded, or why it has come to nothing.
      jsonPath: .status.conditions[?(@.type=="Failed")].reason
      name: Status
      type: string
    - description: Whose turn it is, or was last.
      jsonPath: .status.responders[0].name
      name: Active Responder
      type: string
    - description: Whose turn comes then.
      jsonPath: .status.targetResponders[?(@.state=="Inactive")].name
      name: Next Responder
      type: string
    - description: When the responder has finished, or expects to.
      jsonPath: .status.responders[0]['completionTime','expectedCompletionTime']
      name: Responder Finish
      type: string
    - description: The first of those who want the eviction.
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
    - description: What the responder says.
      jsonPath: .status.responders[0].message
      name: Responder Status Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The one process that evicts a target. The controller creates it for the EvictionRequests of a target.
          Responders act one after another, highest priority first; each reports in its own entry of status.responders while
          its state is Active, and one that stays silent for 20 minutes is passed over.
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
            description: What the eviction is about.
            properties:
              target:
                description: What is to be evicted. Required; can't be changed.
                properties:
                  pod:
                    description: A pod in the same namespace. Pods of a PodGroup can't be evicted this way.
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
            description: How far the eviction has come. Written by the controller, except for the entries of responders.
            properties:
              conditions:
                description: How the eviction stands. TargetEvicted says whether the target is gone, Failed whether nobody
                  tries any more. At most 100 entries. Either of them is final once it is True.
                items:
                  description: One aspect of the state.
                  properties:
                    lastTransitionTime:
                      description: When status changed last.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: Why, in words for people. May be empty.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that the condition speaks about.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: Why, in one word for programs.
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
                      description: Which aspect, such as TargetEvicted. Unique in the list.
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
                description: The metadata.generation that this status speaks about. At least 1; never decreases and is never
                  removed.
                format: int64
                minimum: 1
                type: integer
              requesters:
                description: Everybody who asked, also those who have withdrawn. Where there is no room for all, those who
                  have withdrawn go first.
                items:
                  description: Somebody who asked for the eviction.
                  properties:
                    intent:
                      description: What they want now. Eviction asks for the target to go; Withdrawn no longer does. When
                        every requester of a target has withdrawn, the eviction is canceled.
                      enum:
                      - Eviction
                      - Withdrawn
                      type: string
                    name:
                      description: Who asked, of the form <domain>/<name>, such as db.acme.io/failover. Unique in the list.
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
                description: 'What each target responder reports: as many entries as targetResponders, with the same names.
                  An entry changes only while its responder is Active.'
                items:
                  description: What one responder reports.
                  properties:
                    completionTime:
                      description: When the responder stopped working on the eviction, whether or not the target is gone.
                        The present when set; set once.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    expectedCompletionTime:
                      description: When the responder expects to complete; not in the past when set.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    heartbeatTime:
                      description: When the responder last showed life. The present when set; leave at least 20 seconds between
                        two.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: What people should know. At most 4000 characters.
                      maxLength: 4000
                      type: string
                    name:
                      description: Who reports, of the form <domain>/<name>, such as db.acme.io/failover. Unique in the list.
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
                description: Who responds, with priority and state. At most one is Active. The names are fixed once they are
                  set.
                items:
                  description: A responder's place in the order, and its state.
                  properties:
                    name:
                      description: Who responds, of the form <domain>/<name>, such as db.acme.io/failover. Unique in the list.
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                    priority:
                      description: Higher ones act first; equal ones in the order of their domains, read from the top. From
                        1000 to 100000; the pod's own controller takes 10000, imperative-eviction.k8s.io/evictor has 100.
                        Required; can't be changed.
                      format: int32
                      maximum: 100000
                      minimum: 0
                      type: integer
                    state:
                      description: Inactive waits for its turn. Active acts. Interrupted stayed silent. Canceled was stopped
                        because nobody wants the eviction any more. Completed has reported a completionTime.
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
              message: must start with the highest priority 'Active' and everybody else 'Inactive' (rule responder-states)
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
              message: may not move when nobody is 'Active' any more (rule responder-states)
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
    app.kubernetes.io/version: 0.2.0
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
    - description: The first that is registered.
      jsonPath: .spec.responders[0].name
      name: Responder
      type: string
    - description: Its priority.
      jsonPath: .spec.responders[0].priority
      name: Priority
      type: integer
    - description: How many pods there are that the policy is about.
      jsonPath: .status.matchedPods
      name: Matched Pods
      type: integer
    - description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Registers responders for new pods of its namespace. Comes before every ClusterResponderPolicy; equals
          come by name. Pods that exist already are left alone.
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
            description: Which pods get which responders.
            properties:
              podSelector:
                description: Labels of the pods that the policy is about; {} means every pod. Required.
                properties:
                  matchExpressions:
                    description: Conditions of other kinds.
                    items:
                      description: One condition on one label.
                      properties:
                        key:
                          description: The label.
                          type: string
                        operator:
                          description: In and NotIn compare with values, Exists and DoesNotExist ask for the label itself.
                            NotIn holds where the label is missing, too.
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: What to compare with; none for Exists and DoesNotExist.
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
                description: What is registered for these pods when they are created, within the 10 places that a pod has.
                  A responder that the pod names itself, or a policy before this one, stays as it is.
                items:
                  description: A responder as a pod registers it.
                  properties:
                    name:
                      description: Who responds, of the form <domain>/<name>, such as db.acme.io/failover. Domains below k8s.io
                        and kubernetes.io are reserved. Unique in the list.
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      type: string
                      x-kubernetes-validations:
                      - message: domain names *.k8s.io, *.kubernetes.io are reserved; use your own domain (rule unreserved-domains)
                        reason: FieldValueInvalid
                        rule: '!self.matches(''^([^/]*[.])?(k8s[.]io|kubernetes[.]io)/'')'
                    priority:
                      description: Its place in the order, from 1000 to 100000; higher ones act first, the pod's own controller
                        has 10000. Required.
                      format: int32
                      maximum: 100000
                      minimum: 0
                      type: integer
                      x-kubernetes-validations:
                      - message: must be at least 1000 (rule unreserved-priorities)
                        reason: FieldValueInvalid
                        rule: self < 0 || self >= 1000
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
                description: Delays the eviction of the selected pods with Usher's built-in wait responder.
                properties:
                  atMost:
                    description: Longest wait, such as 4h, counted from the start of the responder's turn. The cluster's administrator
                      can set a lower limit. Required.
                    type: string
                  minAge:
                    description: Hold the pod until it is this old, such as 30m.
                    type: string
                  while:
                    description: Hold the pod while its current labels match; {} holds it until it ends.
                    properties:
                      matchExpressions:
                        description: Conditions of other kinds.
                        items:
                          description: One condition on one label.
                          properties:
                            key:
                              description: The label.
                              type: string
                            operator:
                              description: In and NotIn compare with values, Exists and DoesNotExist ask for the label itself.
                                NotIn holds where the label is missing, too.
                              enum:
                              - In
                              - NotIn
                              - Exists
                              - DoesNotExist
                              type: string
                            values:
                              description: What to compare with; none for Exists and DoesNotExist.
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
            description: What has become of the policy. Written by the controller.
            properties:
              matchedPods:
                description: How many pods there are that the policy is about.
                format: int32
                minimum: 0
                type: integer
              observedGeneration:
                description: The metadata.generation that this status speaks about. At least 1; never decreases and is never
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
