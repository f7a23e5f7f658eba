# The permissions of `usher controller` with its default flags. To install it without the chart:
#
# 1. Apply this file. For each optional feature, copy the additional rules from `helm template`.
# 2. Pass the user name of the controller's service account to `usher serve --controllers`.
# 3. Exempt that user from Usher's validating webhooks, as the chart does. If you do not, grant the
#    user the verb `respond` on the names of the built-in responders, such as wait.usher.dev/policy.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: usher-controller}
rules:
  - {apiGroups: [lifecycle.k8s.io], resources: [evictions, evictionrequests], verbs: [get, list, watch]}
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions, evictions/status, evictionrequests/status]
    verbs: [create, patch]
  # To change an Eviction's owners under the admission plugin OwnerReferencesPermissionEnforcement.
  - {apiGroups: [lifecycle.k8s.io], resources: [evictions], verbs: [delete]}
  - {apiGroups: [""], resources: [pods], verbs: [get, list, watch]}
  - {apiGroups: [lifecycle.k8s.io], resources: [evictionrequests], verbs: [patch]}
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequesters] # for the guard 'requester-identity'
    resourceNames: ["gate.usher.dev/eviction"]
    verbs: [request]
  - {apiGroups: [""], resources: [nodes, persistentvolumeclaims, persistentvolumes], verbs: [get]}
  - apiGroups: [apps]
    resources: [deployments/scale, replicasets/scale, statefulsets/scale]
    verbs: [get]
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch]}
  - {apiGroups: [""], resources: [namespaces], verbs: [list, watch]}
  - apiGroups: [usher.dev]
    resources: [responderpolicies, clusterresponderpolicies]
    verbs: [list, watch]
  - apiGroups: [usher.dev]
    resources: [responderpolicies/status, clusterresponderpolicies/status]
    verbs: [patch]
  - apiGroups: [usher.dev]
    resources: [evictionholds]
    verbs: [get, list, watch, create, update, delete]
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  - {apiGroups: [""], resources: [events], verbs: [create, list]}
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    resourceNames: ["system:controller:evictionrequest-controller"]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: usher-controller}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: usher-controller}
subjects:
  - {kind: ServiceAccount, name: usher-controller, namespace: usher-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: usher-controller, namespace: usher-system}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
  # The request that tests whether the eviction controller of Kubernetes 1.38 works.
  - {apiGroups: [lifecycle.k8s.io], resources: [evictionrequests], verbs: [create]}
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequests]
    resourceNames: [usher-upstream-probe]
    verbs: [delete]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequesters] # for the guard 'requester-identity'
    resourceNames: ["probe.usher.dev/upstream"]
    verbs: [request]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: usher-controller, namespace: usher-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: usher-controller}
subjects:
  - {kind: ServiceAccount, name: usher-controller, namespace: usher-system}
