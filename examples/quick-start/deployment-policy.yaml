# Drains keep the Deployment of docs/quick-start.md available, and wait for no other pod.
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: usher-demo-web}
spec:
  podSelector: {matchLabels: {app: usher-demo-web}}
  wait: {atMost: 10m, keepAvailable: true}
