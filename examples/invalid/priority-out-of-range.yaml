# Invalid on purpose: the highest priority is 100000.
apiVersion: v1
kind: Pod
metadata:
  name: db-1
  annotations:
    usher.dev/eviction-responders: '[{"name": "db.acme.io/failover", "priority": 100001}]'
spec:
  containers:
    - name: db
      image: db:1
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
