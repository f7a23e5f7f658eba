# Drains wait for the Job of docs/quick-start.md, and for no other pod.
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: usher-demo-job}
spec:
  podSelector: {matchLabels: {app: usher-demo-job}}
  wait: {atMost: 10m}
