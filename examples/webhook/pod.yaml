# A pod with two responders, for docs/admission-webhook.md. The higher priority goes first.
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  annotations:
    usher.dev/eviction-responders: |
      [{"name": "db.acme.io/failover", "priority": 10000},
       {"name": "db.acme.io/backup", "priority": 9000}]
spec:
  containers:
    - name: db
      image: registry.k8s.io/pause:3.10
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
