# Drains keep every workload up that can stay up. Single replicas need the chart value
# surge.enabled=true. First opt out the workloads that must never run twice: see
# docs/surge.md#opt-out.
apiVersion: usher.dev/v1alpha1
kind: ClusterResponderPolicy
metadata: {name: keep-available}
spec:
  podSelector: {}
  namespaceSelector:
    # The gate skips these namespaces.
    matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: NotIn
        values: [kube-system, kube-node-lease, usher-system]
  wait:
    atMost: 10m
    keepAvailable: true
