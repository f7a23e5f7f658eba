# Drains wait up to four hours for the Jobs of this namespace.
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: jobs}
spec:
  podSelector:
    matchExpressions: [{key: batch.kubernetes.io/job-name, operator: Exists}]
  wait:
    atMost: 4h
