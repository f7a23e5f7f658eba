# Usher denies this pod: priorities below 1000 are reserved for Kubernetes.
apiVersion: v1
kind: Pod
metadata:
  name: invalid
  annotations:
    usher.dev/eviction-responders: '[{"name": "db.acme.io/failover", "priority": 500}]'
spec:
  containers: [{name: db, image: db}]
