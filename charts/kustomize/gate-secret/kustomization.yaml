# Uses stringData.secret of your Secret usher-gate as the gate secret, instead of a generated one.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: usher, namespace: usher-system}
      spec:
        template:
          spec:
            containers:
              - name: webhook
                env:
                  - name: USHER_GATE_SECRET
                    valueFrom:
                      secretKeyRef: {name: usher-gate, key: secret, optional: false}
  - target: {kind: MutatingWebhookConfiguration, name: "usher-gate(-retry)?"}
    patch: |
      - {op: replace, path: /metadata/annotations/usher.dev~1inject-gate-secret, value: "false"}
      - {op: add, path: /webhooks/0/clientConfig/service/path, value: /gate/SECRET}
replacements:
  - source: {kind: Secret, name: usher-gate, fieldPath: stringData.secret}
    targets:
      - select: {kind: MutatingWebhookConfiguration, name: usher-gate}
        fieldPaths: [webhooks.0.clientConfig.service.path]
        options: {delimiter: /, index: 2}
      - select: {kind: MutatingWebhookConfiguration, name: usher-gate-retry}
        fieldPaths: [webhooks.0.clientConfig.service.path]
        options: {delimiter: /, index: 2}
