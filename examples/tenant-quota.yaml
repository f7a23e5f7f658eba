# Limits the objects of Usher's kinds in one tenant's namespace. See docs/security.md.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: usher
spec:
  hard:
    count/responderpolicies.usher.dev: "20"
    count/evictionrequests.lifecycle.k8s.io: "500"
    count/evictions.lifecycle.k8s.io: "500"
