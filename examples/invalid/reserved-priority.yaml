# Invalid on purpose: priorities below 1000 are reserved for responders in *.k8s.io. Try
#   usher validate examples/invalid/reserved-priority.yaml
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  annotations:
    usher.dev/eviction-responders: '[{"name": "db.acme.io/failover", "priority": 500}]'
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
