# Drains wait while a runner has the label busy=true.
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: ci-runners}
spec:
  podSelector: {matchLabels: {app: runner}}
  wait:
    atMost: 2h
    while: {matchLabels: {busy: "true"}}
