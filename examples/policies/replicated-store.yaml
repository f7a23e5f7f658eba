# Usher asks each member first. Needs the chart value controller.waitProbes=true.
#   usher validate --wait-probes examples/policies/replicated-store.yaml
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: replicated-store}
spec:
  podSelector: {matchLabels: {app: store}}
  wait:
    atMost: 30m
    until:
      httpGet: {port: admin, path: /safe-to-evict}
