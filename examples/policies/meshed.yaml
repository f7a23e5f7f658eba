# Adds a responder to new pods. Needs the chart value registration.pods.policies=true.
#   usher validate --pod-policies examples/policies/meshed.yaml
apiVersion: usher.dev/v1alpha1
kind: ClusterResponderPolicy
metadata: {name: meshed}
spec:
  namespaceSelector:
    matchExpressions: [{key: acme.io/mesh, operator: Exists}]
  podSelector: {}
  responders:
    - {name: mesh.acme.io/drain, priority: 5000}
