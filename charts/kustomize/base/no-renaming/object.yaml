apiVersion: kustomize.usher.dev/v1
kind: NoRenaming
metadata:
  name: usher
  annotations: {config.kubernetes.io/local-config: "true"}
renaming:
  error: Remove namePrefix and nameSuffix from each overlay that includes Usher.
  reason: Kustomize cannot rename Usher's objects in its arguments, roles and admission policies.
