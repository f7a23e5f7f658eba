# Every drain tool respects the annotations of Karpenter and cluster-autoscaler.
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: annotated-pods}
spec:
  podSelector: {}
  wait:
    atMost: 10m
    whileAnnotated: true
