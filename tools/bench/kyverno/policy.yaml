# Three of Usher's rules for a pod's responders, under their names in docs/rules.md.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: responders
spec:
  background: false
  rules:
    - name: maximum-values
      match:
        any:
          - resources: {kinds: [Pod]}
      validate:
        failureAction: Enforce
        message: A responder's priority must be at most 100000.
        deny:
          conditions:
            any:
              - key: '{{ parse_json(request.object.metadata.annotations."usher.dev/eviction-responders")[?priority > `100000`] | length(@) }}'
                operator: GreaterThan
                value: 0
    - name: unreserved-priorities
      match:
        any:
          - resources: {kinds: [Pod]}
      validate:
        failureAction: Enforce
        message: A responder's priority must be at least 1000.
        deny:
          conditions:
            any:
              - key: '{{ parse_json(request.object.metadata.annotations."usher.dev/eviction-responders")[?priority < `1000`] | length(@) }}'
                operator: GreaterThan
                value: 0
    - name: max-items
      match:
        any:
          - resources: {kinds: [Pod]}
      validate:
        failureAction: Enforce
        message: A pod may have at most 10 responders.
        deny:
          conditions:
            any:
              - key: '{{ parse_json(request.object.metadata.annotations."usher.dev/eviction-responders") | length(@) }}'
                operator: GreaterThan
                value: 10
