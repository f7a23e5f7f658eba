apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: evictionrequests.lifecycle.k8s.io
  annotations:
    api-approved.kubernetes.io: unapproved, installed by Usher where Kubernetes does not serve this group
      itself
spec:
  group: lifecycle.k8s.io
  scope: Namespaced
  names:
    kind: EvictionRequest
    listKind: EvictionRequestList
    plural: evictionrequests
    singular: evictionrequest
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Target
      type: string
      description: The pod to evict.
      jsonPath: .spec.target.pod.name
    - name: Status
      type: string
      description: AwaitingEviction, Succeeded, or the reason for the failure.
      jsonPath: .status.conditions[?(@.type=="Failed")].reason
    - name: Requester
      type: string
      description: The name of the requester.
      jsonPath: .spec.requester
    - name: Intent
      type: string
      description: Eviction or Withdrawn.
      jsonPath: .spec.intent
    - name: Age
      type: date
      description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Requests the graceful eviction of a pod. All requests for the same target share one
          Eviction; deleting a request withdraws it.
        properties:
          apiVersion:
            type: string
            description: 'The version of the API: lifecycle.k8s.io/v1alpha1.'
          kind:
            type: string
            description: 'The kind of this object: EvictionRequest.'
          metadata:
            type: object
          spec:
            type: object
            description: The target, the requester and its intent.
            properties:
              target:
                type: object
                description: The object to evict. Required and immutable.
                properties:
                  pod:
                    type: object
                    description: A pod in the same namespace. Pods of a PodGroup cannot be evicted this
                      way.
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
                - rule: '(has(self.pod) ? 1 : 0) == 1'
                  message: 'must have exactly one of: pod (rule one-target)'
                  reason: FieldValueInvalid
              requester:
                type: string
                maxLength: 317
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: field is immutable (rule immutable-fields)
                  reason: FieldValueInvalid
                - rule: '!self.matches(''^([^/]*[.])?(k8s[.]io|kubernetes[.]io)/'')'
                  message: domain names *.k8s.io, *.kubernetes.io are reserved; use your own domain (rule
                    unreserved-domains)
                  reason: FieldValueInvalid
                description: The requester's name, of the form <domain>/<name>, such as db.acme.io/failover.
                  Domains below k8s.io and kubernetes.io are reserved. Required and immutable.
              intent:
                type: string
                enum:
                - Eviction
                - Withdrawn
                description: Eviction requests the eviction; Withdrawn withdraws the request. When every
                  requester of a target has withdrawn, the eviction is canceled. Required.
            x-kubernetes-validations:
            - rule: has(self.target) || (oldSelf.hasValue() && !has(oldSelf.value().target))
              message: target must be set (rule required-fields)
              reason: FieldValueRequired
              fieldPath: .target
              optionalOldSelf: true
            - rule: has(self.requester) || (oldSelf.hasValue() && !has(oldSelf.value().requester))
              message: requester must be set (rule required-fields)
              reason: FieldValueRequired
              fieldPath: .requester
              optionalOldSelf: true
            - rule: has(self.intent) || (oldSelf.hasValue() && !has(oldSelf.value().intent))
              message: intent must be set (rule required-fields)
              reason: FieldValueRequired
              fieldPath: .intent
              optionalOldSelf: true
          status:
            type: object
            description: The observed state of the request. Written by the controller.
            properties:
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
                description: TargetEvicted is True when the target is gone. Failed is True when the eviction
                  ended without that. At most 100 entries. They can revert when the target is requested
                  again.
              observedGeneration:
                type: integer
                format: int64
                minimum: 1
                description: The metadata.generation that this status describes. At least 1; never decreases
                  and is never removed.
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
