# Made from the chart by `make kustomize`; change the chart instead.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: usher
  namespace: usher-system
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - authorization.k8s.io
  resources:
  - subjectaccessreviews
  verbs:
  - create
- apiGroups:
  - ''
  resources:
  - pods
  verbs:
  - get
  - list
- apiGroups:
  - usher.dev
  resources:
  - responderpolicies
  - clusterresponderpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - ''
  resources:
  - namespaces
  verbs:
  - list
  - watch
- apiGroups:
  - ''
  resources:
  - events
  verbs:
  - create
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  verbs:
  - patch
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  - evictionrequests
  verbs:
  - list
  - watch
- apiGroups:
  - ''
  resources:
  - pods
  verbs:
  - get
  - list
- apiGroups:
  - ''
  resources:
  - nodes
  verbs:
  - get
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - list
  - watch
- apiGroups:
  - usher.dev
  resources:
  - evictionholds
  verbs:
  - get
  - list
  - watch
  - create
  - update
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequests
  verbs:
  - create
  - patch
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  - evictionrequests
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  verbs:
  - create
  - patch
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions/status
  - evictionrequests/status
  verbs:
  - patch
- apiGroups:
  - ''
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - usher.dev
  resources:
  - responderpolicies
  - clusterresponderpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - ''
  resources:
  - namespaces
  verbs:
  - list
  - watch
- apiGroups:
  - usher.dev
  resources:
  - responderpolicies/status
  - clusterresponderpolicies/status
  verbs:
  - patch
- apiGroups:
  - usher.dev
  resources:
  - evictionholds
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - delete
- apiGroups:
  - ''
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - ''
  resources:
  - events
  verbs:
  - create
- apiGroups:
  - ''
  resources:
  - events
  verbs:
  - list
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - clusterroles
  resourceNames:
  - system:controller:evictionrequest-controller
  verbs:
  - get
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequests
  verbs:
  - patch
- apiGroups:
  - ''
  resources:
  - nodes
  verbs:
  - get
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - list
  - watch
- apiGroups:
  - apps
  resources:
  - deployments/scale
  - replicasets/scale
  - statefulsets/scale
  verbs:
  - get
- apiGroups:
  - ''
  resources:
  - persistentvolumeclaims
  - persistentvolumes
  verbs:
  - get
- apiGroups:
  - usher.dev
  resources:
  - clusterresponderpolicies
  resourceNames:
  - usher-controller-surge
  verbs:
  - get
  - delete
- apiGroups:
  - usher.dev
  resources:
  - clusterresponderpolicies
  resourceNames:
  - usher-controller-coverage
  verbs:
  - create
  - patch
  - delete
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequests
  verbs:
  - delete
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  verbs:
  - delete
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - clusterroles
  - clusterrolebindings
  resourceNames:
  - usher
  - usher-controller
  - usher-deployments
  - usher-nodes
  - usher-only-bundles
  - usher-scaledobjects
  verbs:
  - get
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - validatingadmissionpolicies
  - validatingadmissionpolicybindings
  resourceNames:
  - usher-deployments
  - usher-nodes
  - usher-only-bundles
  - usher-scaledobjects
  verbs:
  - get
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - validatingwebhookconfigurations
  resourceNames:
  - usher
  - usher-withdrawals
  - usher-policies
  - usher-pods
  - usher-gate
  verbs:
  - get
  - watch
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - mutatingwebhookconfigurations
  resourceNames:
  - usher
  - usher-pod-updates
  - usher-gate
  - usher-gate-retry
  verbs:
  - get
  - watch
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - validatingadmissionpolicies
  - validatingadmissionpolicybindings
  resourceNames:
  - usher-gate
  - usher-gate-cluster-policies
  - usher-gate-policies
  verbs:
  - get
- apiGroups:
  - ''
  resources:
  - namespaces
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - pods/eviction
  resourceNames:
  - usher-probe
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-only-bundles
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - admissionregistration.k8s.io
  resourceNames:
  - usher
  - usher-withdrawals
  - usher-policies
  - usher-pods
  - usher-gate
  resources:
  - validatingwebhookconfigurations
  verbs:
  - patch
- apiGroups:
  - admissionregistration.k8s.io
  resourceNames:
  - usher
  - usher-pod-updates
  - usher-gate
  - usher-gate-retry
  resources:
  - mutatingwebhookconfigurations
  verbs:
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-viewer
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  - evictionrequests
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - usher.dev
  resources:
  - responderpolicies
  - clusterresponderpolicies
  - evictionholds
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-drainer
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - ''
  resources:
  - nodes
  verbs:
  - get
  - list
  - patch
- apiGroups:
  - ''
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - list
- apiGroups:
  - storage.k8s.io
  resources:
  - volumeattachments
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - persistentvolumeclaims
  verbs:
  - get
- apiGroups:
  - apps
  resources:
  - deployments
  verbs:
  - list
- apiGroups:
  - autoscaling
  resources:
  - horizontalpodautoscalers
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - persistentvolumes
  verbs:
  - list
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - validatingwebhookconfigurations
  verbs:
  - list
- apiGroups:
  - apps
  resources:
  - replicasets
  - statefulsets
  verbs:
  - list
- apiGroups:
  - batch
  resources:
  - jobs
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - replicationcontrollers
  verbs:
  - list
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - mutatingwebhookconfigurations
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - services
  - persistentvolumeclaims
  verbs:
  - list
- apiGroups:
  - storage.k8s.io
  resources:
  - csinodes
  verbs:
  - list
- apiGroups:
  - karpenter.sh
  resources:
  - nodepools
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - configmaps
  resourceNames:
  - cluster-autoscaler-status
  verbs:
  - list
- apiGroups:
  - usher.dev
  resources:
  - responderpolicies
  - clusterresponderpolicies
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - namespaces
  verbs:
  - list
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequests
  verbs:
  - create
  - list
  - patch
  - watch
- apiGroups:
  - usher.dev
  resources:
  - evictionholds
  verbs:
  - get
  - list
  - watch
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - resourcequotas
  verbs:
  - list
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequesters
  resourceNames:
  - drain.usher.dev/node
  - gate.usher.dev/eviction
  verbs:
  - request
- apiGroups:
  - ''
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  resourceNames:
  - usher-controller
  verbs:
  - get
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-checker
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - ''
  resources:
  - pods
  - namespaces
  - resourcequotas
  - persistentvolumes
  - services
  - replicationcontrollers
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - persistentvolumeclaims
  verbs:
  - list
- apiGroups:
  - storage.k8s.io
  resources:
  - csinodes
  verbs:
  - list
- apiGroups:
  - apps
  resources:
  - deployments
  - replicasets
  - statefulsets
  verbs:
  - list
- apiGroups:
  - batch
  resources:
  - jobs
  - cronjobs
  verbs:
  - list
- apiGroups:
  - argoproj.io
  resources:
  - rollouts
  verbs:
  - list
- apiGroups:
  - autoscaling
  resources:
  - horizontalpodautoscalers
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - nodes
  verbs:
  - get
  - list
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - list
- apiGroups:
  - usher.dev
  resources:
  - responderpolicies
  - clusterresponderpolicies
  - evictionholds
  verbs:
  - list
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  verbs:
  - get
  - list
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequests
  verbs:
  - list
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  resourceNames:
  - usher-controller
  verbs:
  - get
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - list
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - mutatingwebhookconfigurations
  - validatingwebhookconfigurations
  verbs:
  - list
- apiGroups:
  - discovery.k8s.io
  resources:
  - endpointslices
  verbs:
  - list
- apiGroups:
  - karpenter.sh
  resources:
  - nodepools
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - configmaps
  resourceNames:
  - cluster-autoscaler-status
  verbs:
  - list
- apiGroups:
  - ''
  resources:
  - pods/eviction
  resourceNames:
  - usher-probe
  verbs:
  - create
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - validatingadmissionpolicies
  - validatingadmissionpolicybindings
  resourceNames:
  - usher-gate
  - usher-gate-cluster-policies
  - usher-gate-policies
  verbs:
  - get
- apiGroups:
  - ''
  resources:
  - configmaps
  resourceNames:
  - usher-controller-surge
  verbs:
  - get
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - clusterroles
  - clusterrolebindings
  resourceNames:
  - usher
  - usher-controller
  - usher-deployments
  - usher-nodes
  - usher-only-bundles
  - usher-scaledobjects
  verbs:
  - get
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - validatingadmissionpolicies
  - validatingadmissionpolicybindings
  resourceNames:
  - usher-deployments
  - usher-nodes
  - usher-only-bundles
  - usher-scaledobjects
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-pauser
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  resourceNames:
  - usher-controller
  verbs:
  - get
  - patch
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-policy-editor
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - usher.dev
  resources:
  - responderpolicies
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
  - deletecollection
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-responder
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictions/status
  verbs:
  - patch
- apiGroups:
  - ''
  resources:
  - pods
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-requester
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequests
  verbs:
  - create
  - get
  - list
  - watch
  - update
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - pods/eviction
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: usher
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: usher
subjects:
- kind: ServiceAccount
  name: usher
  namespace: usher-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: usher-only-bundles
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: usher-only-bundles
subjects:
- kind: ServiceAccount
  name: usher
  namespace: usher-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: usher
  namespace: usher-system
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  resourceNames:
  - usher-controller
  verbs:
  - get
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  resourceNames:
  - usher-controller
  verbs:
  - get
  - update
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequests
  verbs:
  - create
- apiGroups:
  - lifecycle.k8s.io
  resources:
  - evictionrequests
  resourceNames:
  - usher-upstream-probe
  verbs:
  - delete
- apiGroups:
  - ''
  resources:
  - configmaps
  resourceNames:
  - usher-controller-surge
  verbs:
  - get
- apiGroups:
  - ''
  resources:
  - secrets
  verbs:
  - create
- apiGroups:
  - ''
  resources:
  - secrets
  resourceNames:
  - usher-tls
  verbs:
  - get
  - watch
  - update
- apiGroups:
  - ''
  resources:
  - services
  verbs:
  - list
- apiGroups:
  - discovery.k8s.io
  resources:
  - endpointslices
  verbs:
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: usher
  namespace: usher-system
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: usher
subjects:
- kind: ServiceAccount
  name: usher
  namespace: usher-system
