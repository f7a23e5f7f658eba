# Requests the eviction of pod.yaml's pod. Usher's mutating webhook fills in the pod's UID.
# Apply it only once: after the request's TTL, it would evict the next pod named db-0.
apiVersion: lifecycle.k8s.io/v1alpha1
kind: EvictionRequest
metadata:
  name: drain-db-0
spec:
  requester: nodes.acme.io/drain
  intent: Eviction
  target: {pod: {name: db-0}}
