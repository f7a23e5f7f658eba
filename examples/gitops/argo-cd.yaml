# Installs Usher in audit mode. See docs/install.md.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: usher
  namespace: argocd
spec:
  project: default
  destination: {server: "https://kubernetes.default.svc", namespace: usher-system}
  source:
    repoURL: registry.example.com/team/charts
    chart: usher
    targetRevision: 0.17.0
    helm:
      valuesObject:
        image: {registry: registry.example.com/team}
        audit: true
  ignoreDifferences:
    - group: admissionregistration.k8s.io
      kind: "*"
      managedFieldsManagers: [usher-certs]
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true, RespectIgnoreDifferences=true]
