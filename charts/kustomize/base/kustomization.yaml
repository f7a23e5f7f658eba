# Made from the chart by `make kustomize`; change the chart instead.
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- namespace.yaml
- definitions.yaml
- rights.yaml
- workload.yaml
- webhooks.yaml
- no-renaming
