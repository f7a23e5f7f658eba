# A pod with a responder, for clusters with the native API (Kubernetes 1.37 or newer, with the
# EvictionRequestAPI feature gate).
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  namespace: db
spec:
  evictionResponders:
    - name: db.acme.io/failover
      # Runs before the pod's own controller, whose priority is 10000.
      priority: 11000
  containers:
    - name: db
      image: db:1
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
