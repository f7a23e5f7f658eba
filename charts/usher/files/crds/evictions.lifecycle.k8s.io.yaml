apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: evictions.lifecycle.k8s.io
  annotations:
    api-approved.kubernetes.io: unapproved, installed by Usher where Kubernetes does not serve this group
      itself
spec:
  group: lifecycle.k8s.io
  scope: Namespaced
  names:
    kind: Eviction
    listKind: EvictionList
    plural: evictions
    singular: eviction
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
    - name: Active Responder
      type: string
      description: The current or last responder.
      jsonPath: .status.responders[0].name
    - name: Next Responder
      type: string
      description: The next responder to become Active.
      jsonPath: .status.targetResponders[?(@.state=="Inactive")].name
    - name: Responder Finish
      type: string
      description: When the responder has finished, or expects to.
      jsonPath: .status.responders[0]['completionTime','expectedCompletionTime']
    - name: Requesters
      type: string
      description: The first requester with intent Eviction.
      jsonPath: .status.requesters[?(@.intent=="Eviction")].name
    - name: Age
      type: date
      description: Time since the object was created.
      jsonPath: .metadata.creationTimestamp
    - name: Responder Heartbeat
      type: date
      description: Time since the responder last reported.
      priority: 1
      jsonPath: .status.responders[0].heartbeatTime
    - name: Responder Status Message
      type: string
      description: The latest message.
      priority: 1
      jsonPath: .status.responders[0].message
    schema:
      openAPIV3Schema:
        type: object
        description: Tracks the eviction of one target. The controller creates it for the EvictionRequests
          of a target. Responders act one after another, highest priority first; each reports in its own
          entry of status.responders while its state is Active, and one that sends no heartbeat for 20
          minutes is interrupted.
        properties:
          apiVersion:
            type: string
            description: 'The version of the API: lifecycle.k8s.io/v1alpha1.'
          kind:
            type: string
            description: 'The kind of this object: Eviction.'
          metadata:
            type: object
          spec:
            type: object
            description: The target of the eviction.
            required:
            - target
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
          status:
            type: object
            description: The progress of the eviction. Written by the controller, except for the entries
              of responders.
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
                  ended without that. At most 100 entries. Either of them is final once it is True.
              observedGeneration:
                type: integer
                format: int64
                minimum: 1
                description: The metadata.generation that this status describes. At least 1; never decreases
                  and is never removed.
              requesters:
                type: array
                items:
                  type: object
                  description: A requester of the eviction.
                  required:
                  - name
                  - intent
                  properties:
                    name:
                      type: string
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      description: The requester's name, of the form <domain>/<name>, such as db.acme.io/failover.
                        Unique in the list.
                    intent:
                      type: string
                      enum:
                      - Eviction
                      - Withdrawn
                      description: Eviction requests the eviction; Withdrawn withdraws the request. When
                        every requester of a target has withdrawn, the eviction is canceled.
                  x-kubernetes-map-type: atomic
                maxItems: 100
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
                description: All requesters, including withdrawn ones. A full list drops withdrawn requesters
                  first.
              targetResponders:
                type: array
                items:
                  type: object
                  description: A responder's priority and state.
                  required:
                  - name
                  - state
                  properties:
                    name:
                      type: string
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      description: The responder's name, of the form <domain>/<name>, such as db.acme.io/failover.
                        Unique in the list.
                    priority:
                      type: integer
                      format: int32
                      maximum: 100000
                      minimum: 0
                      description: Higher priorities act first; ties sort by domain, from right to left.
                        From 1000 to 100000; the pod's own controller takes 10000, imperative-eviction.k8s.io/evictor
                        has 100. Required and immutable.
                    state:
                      type: string
                      enum:
                      - Inactive
                      - Active
                      - Interrupted
                      - Canceled
                      - Completed
                      description: 'Inactive: waiting for its turn. Active: working. Interrupted: its
                        heartbeat timed out. Canceled: all requesters withdrew. Completed: it reported
                        a completionTime.'
                  x-kubernetes-map-type: atomic
                  x-kubernetes-validations:
                  - rule: has(self.priority) || (oldSelf.hasValue() && !has(oldSelf.value().priority))
                    message: priority must be set (rule required-fields)
                    reason: FieldValueRequired
                    fieldPath: .priority
                    optionalOldSelf: true
                  - rule: '!has(oldSelf.priority) || (has(self.priority) && self.priority == oldSelf.priority)'
                    message: may not be changed or removed once set (rule set-once-fields)
                    reason: FieldValueInvalid
                    fieldPath: .priority
                  - rule: '!has(self.priority) || self.priority < 0 || (self.name == ''imperative-eviction.k8s.io/evictor''
                      ? self.priority == 100 : self.priority >= 1000)'
                    message: must be at least 1000, or 100 for 'imperative-eviction.k8s.io/evictor' (rule
                      responder-priorities)
                    reason: FieldValueInvalid
                    fieldPath: .priority
                maxItems: 11
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-validations:
                - rule: size(self.filter(a, (has(a.state) && a.state in ['Active']))) <= 1
                  message: may not have more than one 'Active' entry (rule responder-states)
                  reason: FieldValueInvalid
                description: The responders, with priority and state. At most one is Active. The names
                  are fixed once they are set.
              responders:
                type: array
                items:
                  type: object
                  description: One responder's progress report.
                  required:
                  - name
                  properties:
                    name:
                      type: string
                      maxLength: 317
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                      description: The responder's name, of the form <domain>/<name>, such as db.acme.io/failover.
                        Unique in the list.
                    startTime:
                      type: string
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      description: When the responder became Active. Set by the controller, once.
                    heartbeatTime:
                      type: string
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      description: The responder's last heartbeat. Must be the current time when set;
                        leave at least 20 seconds between heartbeats.
                    expectedCompletionTime:
                      type: string
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      description: When the responder expects to complete; not in the past when set.
                    completionTime:
                      type: string
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      description: When the responder stopped working on the eviction, whether or not
                        the target is gone. Must be the current time when set; set once.
                    message:
                      type: string
                      maxLength: 4000
                      description: A human-readable progress message. At most 4000 characters.
                  x-kubernetes-validations:
                  - rule: '!has(oldSelf.startTime) || (has(self.startTime) && int(self.startTime) == int(oldSelf.startTime))'
                    message: may not be changed or removed once set (rule set-once-fields)
                    reason: FieldValueInvalid
                    fieldPath: .startTime
                  - rule: '!has(oldSelf.completionTime) || (has(self.completionTime) && int(self.completionTime)
                      == int(oldSelf.completionTime))'
                    message: may not be changed or removed once set (rule set-once-fields)
                    reason: FieldValueInvalid
                    fieldPath: .completionTime
                  - rule: '!has(oldSelf.heartbeatTime) || (has(self.heartbeatTime) && int(self.heartbeatTime)
                      >= int(oldSelf.heartbeatTime))'
                    message: may not be decreased or removed (rule heartbeat-times)
                    reason: FieldValueInvalid
                    fieldPath: .heartbeatTime
                  - rule: '!has(self.heartbeatTime) || (has(self.startTime) && int(self.heartbeatTime)
                      >= int(self.startTime)) || (oldSelf.hasValue() && has(oldSelf.value().heartbeatTime)
                      && int(self.heartbeatTime) == int(timestamp(dyn(oldSelf.value().heartbeatTime))))'
                    message: may not be set without startTime or before it (rule heartbeat-times)
                    reason: FieldValueInvalid
                    fieldPath: .heartbeatTime
                    optionalOldSelf: true
                  - rule: '!has(self.expectedCompletionTime) || (has(self.startTime) && int(self.expectedCompletionTime)
                      >= int(self.startTime)) || (oldSelf.hasValue() && has(oldSelf.value().expectedCompletionTime)
                      && int(self.expectedCompletionTime) == int(timestamp(dyn(oldSelf.value().expectedCompletionTime))))'
                    message: may not be set without startTime or before it (rule expected-completion-times)
                    reason: FieldValueInvalid
                    fieldPath: .expectedCompletionTime
                    optionalOldSelf: true
                  - rule: '!has(self.completionTime) || (has(self.startTime) && int(self.completionTime)
                      >= int(self.startTime)) || (oldSelf.hasValue() && has(oldSelf.value().completionTime)
                      && int(self.completionTime) == int(timestamp(dyn(oldSelf.value().completionTime))))'
                    message: may not be set without startTime or before it (rule completion-times)
                    reason: FieldValueInvalid
                    fieldPath: .completionTime
                    optionalOldSelf: true
                maxItems: 11
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
                description: 'The responders'' reports: as many entries as targetResponders, with the
                  same names. An entry changes only while its responder is Active.'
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
            - rule: '!has(oldSelf.conditions) || oldSelf.conditions.all(o, !(o.type in [''Failed'', ''TargetEvicted'']
                && (has(o.status) && o.status == ''True'')) || (has(self.conditions) && self.conditions.exists(n,
                n.type == o.type && !(has(n.status) && n.status == ''False'') && (has(n.reason) ? has(o.reason)
                && n.reason == o.reason : !has(o.reason)))))'
              message: a true TargetEvicted or Failed must stay True and keep its reason (rule final-conditions)
              reason: FieldValueInvalid
              fieldPath: .conditions
            - rule: ((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders)
                && self.targetResponders == oldSelf.targetResponders) || !(has(oldSelf.targetResponders)
                && size(oldSelf.targetResponders) > 0) || (has(self.targetResponders) && (size(self.targetResponders)
                == size(oldSelf.targetResponders) && sets.contains(self.targetResponders.map(x, x.name),
                oldSelf.targetResponders.map(x, x.name))))
              message: must keep the number and the names of its entries (rule fixed-target-responders)
              reason: FieldValueInvalid
              fieldPath: .targetResponders
            - rule: 'has(self.targetResponders) && size(self.targetResponders) > 0 ? has(self.responders)
                && (size(self.responders) == size(self.targetResponders) && sets.contains(self.responders.map(x,
                x.name), self.targetResponders.map(x, x.name))) : !has(self.responders) || size(self.responders)
                == 0'
              message: must have exactly the names of status.targetResponders (rule matching-responders)
              reason: FieldValueInvalid
              fieldPath: .responders
            - rule: (has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) || !has(self.targetResponders)
                || size(self.targetResponders) == 0 || (self.targetResponders.all(n, (has(n.state) &&
                n.state in ['Active', 'Inactive'])) && ( (has(self.conditions) && self.conditions.exists(c,
                c.type in ['Failed', 'TargetEvicted'] && (has(c.status) && c.status == 'True'))) || self.targetResponders.exists(a,
                (has(a.state) && a.state in ['Active']) && self.targetResponders.all(n, !has(n.priority)
                || !has(a.priority) || n.priority <= a.priority))))
              message: must start with the highest priority 'Active' and all others 'Inactive' (rule responder-states)
              reason: FieldValueInvalid
              fieldPath: .targetResponders
            - rule: '((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders)
                && self.targetResponders == oldSelf.targetResponders) || !(((has(oldSelf.targetResponders)
                && size(oldSelf.targetResponders) > 0) && oldSelf.targetResponders.all(o, has(o.priority)))
                && oldSelf.targetResponders.exists_one(a, (has(a.state) && a.state in [''Active''])))
                || !(has(self.targetResponders) && size(self.targetResponders) <= 11 && self.targetResponders.all(a,
                self.targetResponders.exists_one(b, b.name == a.name)) && has(self.responders) && size(self.responders)
                <= 11 && self.responders.all(a, self.responders.exists_one(b, b.name == a.name))) || oldSelf.targetResponders.all(o,
                (has(o.state) && o.state in [''Active'']) ? self.targetResponders.exists(n, n.name ==
                o.name && (has(n.state) && n.state in [''Active'', ''Canceled'', ''Completed'', ''Interrupted'']))
                : oldSelf.targetResponders.exists(a, (has(a.state) && a.state in [''Active'']) && a.priority
                < o.priority) ? self.targetResponders.exists(n, n.name == o.name && (has(n.state) ? has(o.state)
                && n.state == o.state : !has(o.state))) : self.targetResponders.exists(n, n.name == o.name
                && ((has(n.state) && n.state in [''Active'', ''Inactive'']) || (has(n.state) ? has(o.state)
                && n.state == o.state : !has(o.state)))))'
              message: must keep the states of processed entries, and may move the others only from 'Inactive'
                to 'Active' to a processed state (rule responder-states)
              reason: FieldValueInvalid
              fieldPath: .targetResponders
            - rule: ((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders)
                && self.targetResponders == oldSelf.targetResponders) || !(((has(oldSelf.targetResponders)
                && size(oldSelf.targetResponders) > 0) && oldSelf.targetResponders.all(o, has(o.priority)))
                && oldSelf.targetResponders.exists_one(a, (has(a.state) && a.state in ['Active']))) ||
                !(has(self.targetResponders) && size(self.targetResponders) <= 11 && self.targetResponders.all(a,
                self.targetResponders.exists_one(b, b.name == a.name)) && has(self.responders) && size(self.responders)
                <= 11 && self.responders.all(a, self.responders.exists_one(b, b.name == a.name))) || (has(self.conditions)
                && self.conditions.exists(c, c.type in ['Failed', 'TargetEvicted'] && (has(c.status) &&
                c.status == 'True'))) || self.targetResponders.exists(a, (has(a.state) && a.state in ['Active']))
                || !oldSelf.targetResponders.exists(a, (has(a.state) && a.state in ['Active']) && oldSelf.targetResponders.exists(o,
                o.priority < a.priority))
              message: must make the next entry 'Active' when one leaves 'Active' (rule responder-states)
              reason: FieldValueInvalid
              fieldPath: .targetResponders
            - rule: '((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders)
                && self.targetResponders == oldSelf.targetResponders) || !(((has(oldSelf.targetResponders)
                && size(oldSelf.targetResponders) > 0) && oldSelf.targetResponders.all(o, has(o.priority)))
                && !oldSelf.targetResponders.exists(a, (has(a.state) && a.state in [''Active'']))) ||
                !(has(self.targetResponders) && size(self.targetResponders) <= 11 && self.targetResponders.all(a,
                self.targetResponders.exists_one(b, b.name == a.name)) && has(self.responders) && size(self.responders)
                <= 11 && self.responders.all(a, self.responders.exists_one(b, b.name == a.name))) || (!self.targetResponders.exists(a,
                (has(a.state) && a.state in [''Active''])) && (!( (has(self.conditions) && self.conditions.exists(c,
                c.type in [''Failed'', ''TargetEvicted''] && (has(c.status) && c.status == ''True'')))
                || oldSelf.targetResponders.all(o, (has(o.state) && o.state in [''Canceled'', ''Completed'',
                ''Interrupted'']))) || oldSelf.targetResponders.all(o, self.targetResponders.exists(n,
                n.name == o.name && (has(n.state) ? has(o.state) && n.state == o.state : !has(o.state))))))'
              message: may not change when no entry is 'Active' (rule responder-states)
              reason: FieldValueInvalid
              fieldPath: .targetResponders
            - rule: ((has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0) && has(self.targetResponders)
                && self.targetResponders == oldSelf.targetResponders) || !(has(self.targetResponders)
                && size(self.targetResponders) <= 11 && self.targetResponders.all(a, self.targetResponders.exists_one(b,
                b.name == a.name)) && has(self.responders) && size(self.responders) <= 11 && self.responders.all(a,
                self.responders.exists_one(b, b.name == a.name))) || self.targetResponders.all(t, !(has(t.state)
                && t.state in ['Completed']) || self.responders.exists(r, r.name == t.name && has(r.completionTime)))
              message: a 'Completed' entry must have a completionTime in status.responders (rule reported-completion)
              reason: FieldValueInvalid
              fieldPath: .targetResponders
            - rule: '!has(oldSelf.responders) || !has(self.responders) || oldSelf.responders.all(o, o
                in self.responders || !has(self.targetResponders) || self.targetResponders.exists(t, t.name
                == o.name && (has(t.state) && t.state in [''Active''])) || self.responders.all(n, n.name
                != o.name || ((has(n.name) ? has(o.name) && n.name == o.name : !has(o.name)) && (has(n.startTime)
                ? has(o.startTime) && int(n.startTime) == int(o.startTime) : !has(o.startTime)) && (has(n.heartbeatTime)
                ? has(o.heartbeatTime) && int(n.heartbeatTime) == int(o.heartbeatTime) : !has(o.heartbeatTime))
                && (has(n.expectedCompletionTime) ? has(o.expectedCompletionTime) && int(n.expectedCompletionTime)
                == int(o.expectedCompletionTime) : !has(o.expectedCompletionTime)) && (has(n.completionTime)
                ? has(o.completionTime) && int(n.completionTime) == int(o.completionTime) : !has(o.completionTime))
                && (has(n.message) ? has(o.message) && n.message == o.message : !has(o.message)))))'
              message: an entry may change only while its responder is 'Active' (rule active-reports)
              reason: FieldValueInvalid
              fieldPath: .responders
            default: {}
        x-kubernetes-validations:
        - rule: has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))
          message: spec must be set (rule required-fields)
          reason: FieldValueRequired
          fieldPath: .spec
          optionalOldSelf: true
