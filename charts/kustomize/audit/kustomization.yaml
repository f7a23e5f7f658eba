# Made from the chart by `make kustomize`; change the chart instead.
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../base
patches:
- patch: |
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: usher
    rules:
    - apiGroups:
      - authorization.k8s.io
      resources:
      - subjectaccessreviews
      verbs:
      - create
    - apiGroups:
      - ''
      resources:
      - pods
      verbs:
      - get
      - list
    - apiGroups:
      - usher.dev
      resources:
      - responderpolicies
      - clusterresponderpolicies
      verbs:
      - list
      - watch
    - apiGroups:
      - ''
      resources:
      - namespaces
      verbs:
      - list
      - watch
    - apiGroups:
      - ''
      resources:
      - events
      verbs:
      - create
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictions
      verbs:
      - patch
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictions
      - evictionrequests
      verbs:
      - list
      - watch
    - apiGroups:
      - ''
      resources:
      - pods
      verbs:
      - get
      - list
    - apiGroups:
      - ''
      resources:
      - nodes
      verbs:
      - get
    - apiGroups:
      - policy
      resources:
      - poddisruptionbudgets
      verbs:
      - list
      - watch
    - apiGroups:
      - usher.dev
      resources:
      - evictionholds
      verbs:
      - get
      - list
      - watch
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictions
      - evictionrequests
      verbs:
      - get
      - list
      - watch
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictions
      verbs:
      - create
      - patch
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictions/status
      - evictionrequests/status
      verbs:
      - patch
    - apiGroups:
      - ''
      resources:
      - pods
      verbs:
      - get
      - list
      - watch
    - apiGroups:
      - usher.dev
      resources:
      - responderpolicies
      - clusterresponderpolicies
      verbs:
      - list
      - watch
    - apiGroups:
      - ''
      resources:
      - namespaces
      verbs:
      - list
      - watch
    - apiGroups:
      - usher.dev
      resources:
      - responderpolicies/status
      - clusterresponderpolicies/status
      verbs:
      - patch
    - apiGroups:
      - usher.dev
      resources:
      - evictionholds
      verbs:
      - get
      - list
      - watch
      - create
      - update
      - delete
    - apiGroups:
      - ''
      resources:
      - pods/eviction
      verbs:
      - create
    - apiGroups:
      - ''
      resources:
      - events
      verbs:
      - create
    - apiGroups:
      - ''
      resources:
      - events
      verbs:
      - list
    - apiGroups:
      - rbac.authorization.k8s.io
      resources:
      - clusterroles
      resourceNames:
      - system:controller:evictionrequest-controller
      verbs:
      - get
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictionrequests
      verbs:
      - patch
    - apiGroups:
      - ''
      resources:
      - nodes
      verbs:
      - get
    - apiGroups:
      - policy
      resources:
      - poddisruptionbudgets
      verbs:
      - list
      - watch
    - apiGroups:
      - apps
      resources:
      - deployments/scale
      - replicasets/scale
      - statefulsets/scale
      verbs:
      - get
    - apiGroups:
      - ''
      resources:
      - persistentvolumeclaims
      - persistentvolumes
      verbs:
      - get
    - apiGroups:
      - usher.dev
      resources:
      - clusterresponderpolicies
      resourceNames:
      - usher-controller-surge
      verbs:
      - get
      - delete
    - apiGroups:
      - usher.dev
      resources:
      - clusterresponderpolicies
      resourceNames:
      - usher-controller-coverage
      verbs:
      - create
      - patch
      - delete
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictionrequests
      verbs:
      - delete
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictions
      verbs:
      - delete
    - apiGroups:
      - rbac.authorization.k8s.io
      resources:
      - clusterroles
      - clusterrolebindings
      resourceNames:
      - usher
      - usher-controller
      - usher-deployments
      - usher-nodes
      - usher-only-bundles
      - usher-scaledobjects
      verbs:
      - get
    - apiGroups:
      - admissionregistration.k8s.io
      resources:
      - validatingadmissionpolicies
      - validatingadmissionpolicybindings
      resourceNames:
      - usher-deployments
      - usher-nodes
      - usher-only-bundles
      - usher-scaledobjects
      verbs:
      - get
    - apiGroups:
      - admissionregistration.k8s.io
      resources:
      - validatingwebhookconfigurations
      resourceNames:
      - usher
      - usher-withdrawals
      - usher-policies
      - usher-pods
      - usher-gate
      verbs:
      - get
      - watch
    - apiGroups:
      - admissionregistration.k8s.io
      resources:
      - mutatingwebhookconfigurations
      resourceNames:
      - usher
      - usher-pod-updates
      - usher-gate
      - usher-gate-retry
      verbs:
      - get
      - watch
    - apiGroups:
      - admissionregistration.k8s.io
      resources:
      - validatingadmissionpolicies
      - validatingadmissionpolicybindings
      resourceNames:
      - usher-gate
      - usher-gate-cluster-policies
      - usher-gate-policies
      verbs:
      - get
    - apiGroups:
      - ''
      resources:
      - namespaces
      verbs:
      - list
    - apiGroups:
      - ''
      resources:
      - pods/eviction
      resourceNames:
      - usher-probe
      verbs:
      - create
- patch: |
    apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: usher
      namespace: usher-system
    rules:
    - apiGroups:
      - coordination.k8s.io
      resources:
      - leases
      verbs:
      - create
    - apiGroups:
      - coordination.k8s.io
      resources:
      - leases
      resourceNames:
      - usher-controller
      verbs:
      - get
      - update
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictionrequests
      verbs:
      - create
    - apiGroups:
      - lifecycle.k8s.io
      resources:
      - evictionrequests
      resourceNames:
      - usher-upstream-probe
      verbs:
      - delete
    - apiGroups:
      - ''
      resources:
      - configmaps
      resourceNames:
      - usher-controller-surge
      verbs:
      - get
    - apiGroups:
      - ''
      resources:
      - secrets
      verbs:
      - create
    - apiGroups:
      - ''
      resources:
      - secrets
      resourceNames:
      - usher-tls
      verbs:
      - get
      - watch
      - update
    - apiGroups:
      - ''
      resources:
      - services
      verbs:
      - list
    - apiGroups:
      - discovery.k8s.io
      resources:
      - endpointslices
      verbs:
      - list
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
            - --enforce=allowed-responders=audit
            - --enforce=condition-finality=audit
            - --enforce=controller-fields=audit
            - --enforce=controller-objects=audit
            - --enforce=eviction-right=audit
            - --enforce=first-sync=audit
            - --enforce=heartbeat-spacing=audit
            - --enforce=managing-priority=audit
            - --enforce=requester-identity=audit
            - --enforce=requesters-preserved=audit
            - --enforce=responder-identity=audit
            - --enforce=response-budget=audit
            - --enforce=target-exists=audit
            - --enforce=target-pair=audit
            - --enforce=target-truth=audit
            - --gate=warn
            - --gate-exclude-namespace=kube-system
            - --gate-exclude-namespace=kube-node-lease
            - --gate-exclude-namespace=usher-system
            - --mode=auto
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
            - --gate=warn
            - --gate-exclude-namespace=kube-system
            - --gate-exclude-namespace=kube-node-lease
            - --gate-exclude-namespace=usher-system
            - --gate-patience=1200
            - --health-port=8081
            - --lease-name=usher-controller
            - --lease-namespace=usher-system
            - --mode=auto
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
          - allowed-responders=audit
          - condition-finality=audit
          - controller-fields=audit
          - controller-objects=audit
          - eviction-right=audit
          - first-sync=audit
          - heartbeat-spacing=audit
          - managing-priority=audit
          - requester-identity=audit
          - requesters-preserved=audit
          - responder-identity=audit
          - response-budget=audit
          - target-exists=audit
          - target-pair=audit
          - target-truth=audit
          enforce-in: []
          gate: warn
          gate-exclude-namespace:
          - kube-system
          - kube-node-lease
          - usher-system
          mode: auto
          mutations:
          - fill-target-uid
          - trim-requesters
          - register-responders
          pod-policies: false
          response-budget: 5
          surge: false
          wait-limit: 86400
          wait-probes: false
    webhooks:
    - name: validate.usher.dev
      failurePolicy: Ignore
- patch: |
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata:
      name: usher-gate-cluster-policies
      annotations:
        usher.dev/denies: 'false'
    spec:
      failurePolicy: Ignore
- patch: |
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata:
      name: usher-gate
      annotations:
        usher.dev/denies: 'false'
    spec:
      failurePolicy: Ignore
- patch: |
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata:
      name: usher-gate-policies
      annotations:
        usher.dev/denies: 'false'
    spec:
      failurePolicy: Ignore
- patch: |
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    metadata:
      name: usher-gate-cluster-policies
    spec:
      validationActions:
      - Audit
- patch: |
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    metadata:
      name: usher-gate
    spec:
      validationActions:
      - Audit
- patch: |
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    metadata:
      name: usher-gate-policies
    spec:
      validationActions:
      - Audit
