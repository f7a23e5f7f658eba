# Made from the chart by `make kustomize`; change the chart instead.
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../base
patches:
- patch: |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata:
      name: evictionrequests.lifecycle.k8s.io
    $patch: delete
- patch: |
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata:
      name: evictions.lifecycle.k8s.io
    $patch: delete
- patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: usher
      namespace: usher-system
    spec:
      template:
        spec:
          containers:
          - name: webhook
            args:
            - serve
            - --concurrency=512
            - --drain-seconds=10
            - --gate-mutating
            - --gate-secret-file=/certs/gate-secret
            - --gate-slots
            - --health-port=8080
            - --lease=usher-system/usher-controller
            - --port=9443
            - --reclaim-taint=aws-node-termination-handler/spot-itn
            - --reclaim-taint=cloud.google.com/impending-node-termination
            - --reclaim-taint=node.kubernetes.io/out-of-service
            - --tls-cert=/certs/tls.crt
            - --tls-key=/certs/tls.key
            - --tls-min-version=1.2
            - --controllers=system:serviceaccount:usher-system:usher
            - --enforce=allowed-responders=warn
            - --enforce=condition-finality=deny
            - --enforce=controller-fields=deny
            - --enforce=controller-objects=deny
            - --enforce=eviction-right=deny
            - --enforce=first-sync=deny
            - --enforce=heartbeat-spacing=warn
            - --enforce=managing-priority=warn
            - --enforce=requester-identity=deny
            - --enforce=requesters-preserved=warn
            - --enforce=responder-identity=deny
            - --enforce=response-budget=warn
            - --enforce=target-exists=warn
            - --enforce=target-pair=deny
            - --enforce=target-truth=deny
            - --gate=hold
            - --gate-exclude-namespace=kube-system
            - --gate-exclude-namespace=kube-node-lease
            - --gate-exclude-namespace=usher-system
            - --mode=native
            - --mutations=fill-target-uid
            - --mutations=trim-requesters
            - --mutations=register-responders
            - --no-pod-policies
            - --response-budget=5
            - --no-surge
            - --wait-limit=86400
            - --no-wait-probes
            - --log-format=json
            - --log-level=info
          - name: controller
            args:
            - supervise
            - --health-port=8081
            - --log-format=json
            - --log-level=info
            - controller
            - --chart-fullname=usher
            - --concurrency=10
            - --cover-namespaces
            - --damping=0
            - --events=notable
            - --eviction-deadline=0
            - --evictor
            - --gate=hold
            - --gate-exclude-namespace=kube-system
            - --gate-exclude-namespace=kube-node-lease
            - --gate-exclude-namespace=usher-system
            - --gate-patience=1200
            - --health-port=8081
            - --lease-name=usher-controller
            - --lease-namespace=usher-system
            - --mode=native
            - --orphan-ttl=3600
            - --no-pod-policies
            - --reclaim-taint=aws-node-termination-handler/spot-itn
            - --reclaim-taint=cloud.google.com/impending-node-termination
            - --reclaim-taint=node.kubernetes.io/out-of-service
            - --request-ttl=86400
            - --stand-down
            - --wait-limit=86400
            - --no-wait-probes
            - --log-format=json
            - --log-level=info
- patch: |
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    metadata:
      name: usher
      annotations:
        usher.dev/admission-settings: |
          allowed-responders: []
          break-glass: []
          controllers:
          - system:serviceaccount:usher-system:usher
          enforce:
          - allowed-responders=warn
          - condition-finality=deny
          - controller-fields=deny
          - controller-objects=deny
          - eviction-right=deny
          - first-sync=deny
          - heartbeat-spacing=warn
          - managing-priority=warn
          - requester-identity=deny
          - requesters-preserved=warn
          - responder-identity=deny
          - response-budget=warn
          - target-exists=warn
          - target-pair=deny
          - target-truth=deny
          enforce-in: []
          gate: hold
          gate-exclude-namespace:
          - kube-system
          - kube-node-lease
          - usher-system
          mode: native
          mutations:
          - fill-target-uid
          - trim-requesters
          - register-responders
          pod-policies: false
          response-budget: 5
          surge: false
          wait-limit: 86400
          wait-probes: false
