# Installs Usher in audit mode. See docs/install.md.
apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata: {name: usher, namespace: usher-system}
spec:
  interval: 1h
  url: oci://registry.example.com/team/charts/usher
  ref: {tag: 0.17.0}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: usher, namespace: usher-system}
spec:
  interval: 1h
  releaseName: usher
  targetNamespace: usher-system
  storageNamespace: usher-system
  chartRef: {kind: OCIRepository, name: usher}
  test: {enable: true}
  driftDetection: {mode: enabled}
  values:
    image: {registry: registry.example.com/team}
    audit: true
