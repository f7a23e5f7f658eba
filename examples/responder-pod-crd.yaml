# A pod with a responder, for clusters that get the API from CRDs. Their API servers drop
# spec.evictionResponders, so an annotation holds the list.
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  namespace: db
  annotations:
    usher.dev/eviction-responders: '[{"name": "db.acme.io/failover", "priority": 11000}]'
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
