# Passes stringData.secret of your Secret usher-gate to the webhook and appends it to the gate's path.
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
                      secretKeyRef: {name: usher-gate, key: secret}
replacements:
  - source: {kind: Secret, name: usher-gate, fieldPath: stringData.secret}
    targets:
      - select: {kind: ValidatingWebhookConfiguration, name: usher-gate}
        fieldPaths: [webhooks.0.clientConfig.service.path]
        options: {delimiter: /, index: 2}
