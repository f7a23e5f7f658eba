apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: responderpolicies.usher.dev
spec:
  group: usher.dev
  scope: Namespaced
  names:
    kind: ResponderPolicy
    listKind: ResponderPolicyList
    plural: responderpolicies
    singular: responderpolicy
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Responder
      type: string
      description: The first responder.
      jsonPath: .spec.responders[0].name
    - name: Priority
      type: integer
      description: The priority of the first responder.
      jsonPath: .spec.responders[0].priority
    - name: Matched Pods
      type: integer
      description: The number of pods that the policy selects.
      jsonPath: .status.matchedPods
    - name: Without Responders
      type: integer
      description: The number of selected pods that lack one of the policy's responders.
      jsonPath: .status.podsWithoutResponders
    - name: Status
      type: string
      description: Effective, or the first reason why the policy is not.
      jsonPath: .status.conditions[?(@.type=="Effective")].reason
    - name: Age
      type: date
      description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Delays evictions in its namespace, and adds responders to new pods. Its responders
          come before those of ClusterResponderPolicies; policies of one kind apply in name order.
        properties:
          apiVersion:
            type: string
            description: 'The version of the API: usher.dev/v1alpha1.'
          kind:
            type: string
            description: 'The kind of this object: ResponderPolicy.'
          metadata:
            type: object
          spec:
            type: object
            description: The pods to select, and how to protect them.
            required:
            - podSelector
            properties:
              podSelector:
                type: object
                description: Selects pods by label; {} selects every pod. Required.
                properties:
                  matchLabels:
                    type: object
                    additionalProperties:
                      type: string
                      maxLength: 63
                    description: Labels that must have exactly these values.
                    maxProperties: 50
                    x-kubernetes-validations:
                    - rule: (oldSelf.hasValue() && self == oldSelf.value()) || self.all(key, size(key)
                        <= 317)
                      message: keys may not be more than 317 characters (rule size-limits)
                      reason: FieldValueInvalid
                      optionalOldSelf: true
                  matchExpressions:
                    type: array
                    items:
                      type: object
                      description: One condition on one label.
                      required:
                      - key
                      - operator
                      properties:
                        key:
                          type: string
                          description: The label key.
                          maxLength: 317
                        operator:
                          type: string
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          description: In and NotIn compare with values, Exists and DoesNotExist test
                            for the key. NotIn also matches a missing label.
                        values:
                          type: array
                          items:
                            type: string
                            maxLength: 63
                          x-kubernetes-list-type: atomic
                          description: The values for In and NotIn; empty for Exists and DoesNotExist.
                    x-kubernetes-list-type: atomic
                    description: Set-based label requirements.
                    maxItems: 50
                    x-kubernetes-validations:
                    - rule: 'oldSelf.hasValue() || self.map(e, has(e.values) ? size(e.values) : 0).sum()
                        <= 1000'
                      message: must have at most 1000 values in total (rule size-limits)
                      reason: FieldValueInvalid
                      optionalOldSelf: true
                    - rule: 'self == oldSelf || self.map(e, has(e.values) ? size(e.values) : 0).sum()
                        <= 1000 || self.map(e, has(e.values) ? size(e.values) : 0).sum() <= oldSelf.map(e,
                        has(e.values) ? size(e.values) : 0).sum()'
                      message: must have at most 1000 values in total (rule size-limits)
                      reason: FieldValueInvalid
                x-kubernetes-map-type: atomic
              responders:
                type: array
                items:
                  type: object
                  description: A responder as a pod registers it.
                  required:
                  - name
                  - priority
                  properties:
                    name:
                      type: string
                      maxLength: 317
                      x-kubernetes-validations:
                      - rule: '!self.matches(''^([^/]*[.])?(k8s[.]io|kubernetes[.]io)/'')'
                        message: domain names *.k8s.io, *.kubernetes.io are reserved; use your own domain
                          (rule unreserved-domains)
                        reason: FieldValueInvalid
                      - rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')
                        message: 'must be ''<domain>/<name>'': a lower case DNS subdomain, one ''/'',
                          and a name of at most 63 alphanumeric characters, ''-'', ''_'' or ''.'' that
                          starts and ends with an alphanumeric character (for example ''db.acme.io/failover'')
                          (rule prefixed-keys)'
                        reason: FieldValueInvalid
                      description: The responder's name, of the form <domain>/<name>, such as db.acme.io/failover.
                        Domains below k8s.io and kubernetes.io are reserved. Unique in the list.
                    priority:
                      type: integer
                      format: int32
                      maximum: 100000
                      minimum: 1000
                      description: The priority, from 1000 to 100000; higher ones act first, the pod's
                        own controller has 10000. Required.
                maxItems: 10
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
                description: Responders to add to new pods, up to 10 per pod. An entry with the same name
                  in the pod or in an earlier policy takes precedence.
              wait:
                type: object
                description: Delays the eviction of the selected pods, including those that already run.
                required:
                - atMost
                properties:
                  atMost:
                    type: string
                    description: Longest wait, such as 4h or 7d, counted from the first attempt to evict
                      the pod. The cluster's administrator can set a lower limit. Required.
                    maxLength: 64
                  while:
                    type: object
                    description: Hold the pod while its current labels match; {} holds it until it ends.
                    properties:
                      matchLabels:
                        type: object
                        additionalProperties:
                          type: string
                          maxLength: 63
                        description: Labels that must have exactly these values.
                        maxProperties: 50
                        x-kubernetes-validations:
                        - rule: (oldSelf.hasValue() && self == oldSelf.value()) || self.all(key, size(key)
                            <= 317)
                          message: keys may not be more than 317 characters (rule size-limits)
                          reason: FieldValueInvalid
                          optionalOldSelf: true
                      matchExpressions:
                        type: array
                        items:
                          type: object
                          description: One condition on one label.
                          required:
                          - key
                          - operator
                          properties:
                            key:
                              type: string
                              description: The label key.
                              maxLength: 317
                            operator:
                              type: string
                              enum:
                              - In
                              - NotIn
                              - Exists
                              - DoesNotExist
                              description: In and NotIn compare with values, Exists and DoesNotExist test
                                for the key. NotIn also matches a missing label.
                            values:
                              type: array
                              items:
                                type: string
                                maxLength: 63
                              x-kubernetes-list-type: atomic
                              description: The values for In and NotIn; empty for Exists and DoesNotExist.
                        x-kubernetes-list-type: atomic
                        description: Set-based label requirements.
                        maxItems: 50
                        x-kubernetes-validations:
                        - rule: 'oldSelf.hasValue() || self.map(e, has(e.values) ? size(e.values) : 0).sum()
                            <= 1000'
                          message: must have at most 1000 values in total (rule size-limits)
                          reason: FieldValueInvalid
                          optionalOldSelf: true
                        - rule: 'self == oldSelf || self.map(e, has(e.values) ? size(e.values) : 0).sum()
                            <= 1000 || self.map(e, has(e.values) ? size(e.values) : 0).sum() <= oldSelf.map(e,
                            has(e.values) ? size(e.values) : 0).sum()'
                          message: must have at most 1000 values in total (rule size-limits)
                          reason: FieldValueInvalid
                    x-kubernetes-map-type: atomic
                  minAge:
                    type: string
                    description: Hold the pod until it is this old, such as 30m.
                    maxLength: 64
                  windows:
                    type: array
                    items:
                      type: object
                      description: A recurring period in which pods may be evicted.
                      required:
                      - from
                      - for
                      properties:
                        days:
                          type: array
                          items:
                            type: string
                            maxLength: 64
                          maxItems: 7
                          x-kubernetes-list-type: atomic
                          description: 'Days on which the window opens: Mon, Tue, Wed, Thu, Fri, Sat or
                            Sun. Defaults to every day.'
                        from:
                          type: string
                          description: Local time at which the window opens, such as 02:00. Required.
                          maxLength: 64
                        for:
                          type: string
                          description: Elapsed time for which the window stays open, such as 3h; at most
                            168h. Required.
                          maxLength: 64
                        timeZone:
                          type: string
                          description: IANA time zone, such as Europe/Berlin. Defaults to UTC.
                          maxLength: 64
                    maxItems: 20
                    x-kubernetes-list-type: atomic
                    description: Hold the pod until one of these maintenance windows is open.
                  whileAnnotated:
                    type: boolean
                    description: Hold the pod while its annotation karpenter.sh/do-not-disrupt or cluster-autoscaler.kubernetes.io/safe-to-evict
                      asks for it.
                  until:
                    type: object
                    description: Hold the pod until it answers that it is safe to evict.
                    required:
                    - httpGet
                    properties:
                      httpGet:
                        type: object
                        description: Hold the pod until this endpoint on its own IP answers 200. The cluster's
                          administrator must set controller.waitProbes. Required.
                        required:
                        - port
                        properties:
                          port:
                            x-kubernetes-int-or-string: true
                            description: Name or number of a port that a container of the pod declares.
                              Required.
                            maxLength: 64
                          path:
                            type: string
                            description: The path, such as /safe-to-evict, with an optional query. Defaults
                              to /.
                            maxLength: 1024
                  keepAvailable:
                    type: boolean
                    description: Hold a ready pod while its workload cannot spare it. Without a PodDisruptionBudget,
                      a quarter of a workload's pods, rounded up, may be unavailable. If surge is enabled,
                      the only pod of a Deployment is replaced first.
          status:
            type: object
            description: The observed state of the policy. Written by the controller.
            properties:
              observedGeneration:
                type: integer
                format: int64
                minimum: 1
                description: The metadata.generation that this status describes. At least 1; never decreases
                  and is never removed.
              matchedPods:
                type: integer
                format: int32
                minimum: 0
                description: The number of pods that the policy selects.
              podsWithoutResponders:
                type: integer
                format: int32
                minimum: 0
                description: The number of selected pods that lack one of the policy's responders, usually
                  because they are older than the policy. Finished and terminating pods do not count.
              conditions:
                type: array
                items:
                  type: object
                  description: A standard Kubernetes condition.
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  properties:
                    type:
                      type: string
                      maxLength: 317
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      description: The condition's type, such as TargetEvicted. Unique in the list.
                    status:
                      type: string
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                      description: True, False or Unknown.
                    observedGeneration:
                      type: integer
                      format: int64
                      minimum: 0
                      description: The metadata.generation that the condition describes.
                    lastTransitionTime:
                      type: string
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      description: When status changed last.
                    reason:
                      type: string
                      maxLength: 1024
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      description: A machine-readable reason in CamelCase.
                    message:
                      type: string
                      maxLength: 32768
                      description: A human-readable explanation. May be empty.
                maxItems: 100
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
                description: Effective is False if the policy does not protect every selected pod as it
                  says. The message gives each cause and its remedy.
            x-kubernetes-validations:
            - rule: '!has(oldSelf.observedGeneration) || has(self.observedGeneration)'
              message: may not be removed once set (rule kept-fields)
              reason: FieldValueInvalid
              fieldPath: .observedGeneration
            - rule: '!has(oldSelf.observedGeneration) || !has(self.observedGeneration) || self.observedGeneration
                >= oldSelf.observedGeneration'
              message: may not be decreased (rule growing-fields)
              reason: FieldValueInvalid
              fieldPath: .observedGeneration
            default: {}
        x-kubernetes-validations:
        - rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
          message: spec must be set (rule required-fields)
          reason: FieldValueRequired
          fieldPath: .spec
          optionalOldSelf: true
