# Bans the group no-evictions from evicting pods, also through an EvictionRequest.
# The gate must skip that group too; see "Rules that ban evictions" in docs/security.md.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: eviction-ban
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
      # An update can renew a withdrawn request. The group may still delete its requests.
      - apiGroups: [lifecycle.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [evictionrequests]
  validations:
    - expression: "!('no-evictions' in request.userInfo.?groups.orValue([]))"
      message: the group no-evictions may not evict pods
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: eviction-ban
spec:
  policyName: eviction-ban
  validationActions: [Deny]
