# The permissions of `usher certs agent`. RBAC cannot restrict "create" to a name.
#
# To run the agent without the chart:
# - Run an agent as a native sidecar in each webhook pod. Give all agents the same names, and list
#   every webhook configuration.
# - Share the directory /certs through a memory-backed emptyDir. Run both containers as the same
#   user, because only the owner can read the keys.
# - Use /readyz for the agent's startup probe, and allow five minutes. If the Secret is deleted, the
#   agent may become ready only after --wait, and a restart begins that wait again.
# - Omit caBundle from your manifests, or they conflict with the field manager usher-certs.
# - To let the agent generate the gate secret (docs/security.md#gate-secret), also omit the gate's
#   path. Annotate the gate's configuration with usher.dev/inject-gate-secret: "true", and pass
#   --gate-secret-file /certs/gate-secret to the webhook.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: usher-certs
  namespace: usher-system
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [usher-tls], verbs: [get, watch, update]}
  # These two, and the last two rules below, let it check that API servers reach the webhook.
  - {apiGroups: [""], resources: [services], verbs: [list]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-certs
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
    resourceNames: [usher]
    verbs: [get, watch, patch]
  - {apiGroups: [""], resources: [namespaces], verbs: [list]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: [usher-probe], verbs: [create]}
