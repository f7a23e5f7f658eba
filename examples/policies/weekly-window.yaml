# Pods leave only on Saturday morning. Needs the chart value controller.waitLimit=7d.
#   usher validate --wait-limit 7d examples/policies/weekly-window.yaml
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: weekly-window}
spec:
  podSelector: {matchLabels: {app: billing}}
  wait:
    atMost: 7d
    windows: [{days: [Sat], from: "02:00", for: 3h, timeZone: Europe/Berlin}]
