# Deploys responder.py with the least permissions it needs. responder.Dockerfile builds the image.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: responder
  namespace: db
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: responder
  namespace: db
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions]
    verbs: [get, list, watch]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions/status]
    verbs: [patch]
  # A virtual resource: Usher's webhook limits status updates to the entry with this name.
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionresponders]
    resourceNames: [db.acme.io/failover]
    verbs: [respond]
  # For POD_IP and turn.get_pod(), and for undo hooks, which must know whether the pod has stayed.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  # Optional: for leader election. RBAC cannot limit "create" to a name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [failover]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: responder
  namespace: db
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: responder
subjects:
  - kind: ServiceAccount
    name: responder
    namespace: db
---
# A drain must leave one replica running, to respond for the other pods of the node.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: responder
  namespace: db
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: responder}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: responder
  namespace: db
spec:
  # Only the replica that holds the Lease acts.
  replicas: 2
  selector:
    matchLabels: {app: responder}
  template:
    metadata:
      labels: {app: responder}
    spec:
      serviceAccountName: responder
      # Leaves time for cancelled handlers to clean up.
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: responder}
      containers:
        - name: responder
          image: db-responder:1
          command: [python, /responder.py]
          args:
            - --name=db.acme.io/failover
            - --namespace=db
            - --drain=/failover.sh
            - --expect=120
            - --lease=failover
            - --health-port=8080
          # During a drain, many pods start at once. Allow five minutes before liveness applies.
          startupProbe:
            httpGet: {path: /livez, port: 8080}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /livez, port: 8080}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: 8080}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 10m, memory: 96Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile: {type: RuntimeDefault}
