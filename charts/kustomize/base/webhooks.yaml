# Made from the chart by `make kustomize`; change the chart instead.
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: usher-gate
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
    usher.dev/inject-gate-secret: 'true'
webhooks:
- name: start.gate.usher.dev
  admissionReviewVersions:
  - v1
  sideEffects: NoneOnDryRun
  matchPolicy: Equivalent
  timeoutSeconds: 10
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      port: 443
  failurePolicy: Ignore
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - kube-system
      - kube-node-lease
      - usher-system
  rules:
  - apiGroups:
    - ''
    apiVersions:
    - v1
    operations:
    - CREATE
    resources:
    - pods/eviction
    scope: Namespaced
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: usher-gate-retry
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
    usher.dev/inject-gate-secret: 'true'
webhooks:
- name: retry.gate.usher.dev
  admissionReviewVersions:
  - v1
  sideEffects: NoneOnDryRun
  matchPolicy: Equivalent
  timeoutSeconds: 5
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      port: 443
  objectSelector:
    matchExpressions:
    - key: usher.dev/admitted
      operator: DoesNotExist
  failurePolicy: Ignore
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - kube-system
      - kube-node-lease
      - usher-system
  rules:
  - apiGroups:
    - ''
    apiVersions:
    - v1
    operations:
    - CREATE
    resources:
    - pods/eviction
    scope: Namespaced
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: usher
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
webhooks:
- name: mutate.usher.dev
  admissionReviewVersions:
  - v1
  sideEffects: None
  matchPolicy: Equivalent
  timeoutSeconds: 3
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      path: /mutate
      port: 443
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  matchConditions:
  - name: not-by-usher-controller
    expression: request.userInfo.username != "system:serviceaccount:usher-system:usher"
  - name: not-an-update-with-target-uid
    expression: request.resource.resource != "evictionrequests" || request.operation != "UPDATE" || object.?spec.?target.?pod.?uid.orValue("")
      == ""
  rules:
  - apiGroups:
    - lifecycle.k8s.io
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - evictionrequests
    scope: Namespaced
  - apiGroups:
    - lifecycle.k8s.io
    apiVersions:
    - v1alpha1
    operations:
    - UPDATE
    resources:
    - evictions/status
    scope: Namespaced
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: usher-pod-updates
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
webhooks:
- name: pod-updates.mutate.usher.dev
  admissionReviewVersions:
  - v1
  sideEffects: NoneOnDryRun
  matchPolicy: Equivalent
  timeoutSeconds: 3
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      path: /mutate
      port: 443
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - kube-system
      - kube-node-lease
      - usher-system
  matchConditions:
  - name: service-account-changes-responders
    expression: object.metadata.?annotations[?"usher.dev/eviction-responders"] != oldObject.metadata.?annotations[?"usher.dev/eviction-responders"]
      || (request.?subResource.orValue("") == "" && object.spec.?evictionResponders != oldObject.spec.?evictionResponders)
  rules:
  - apiGroups:
    - ''
    apiVersions:
    - v1
    operations:
    - UPDATE
    resources:
    - pods
    - pods/status
    scope: Namespaced
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: usher-gate
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
webhooks:
- name: gate.usher.dev
  admissionReviewVersions:
  - v1
  sideEffects: NoneOnDryRun
  matchPolicy: Equivalent
  timeoutSeconds: 5
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      path: /gate
      port: 443
  objectSelector:
    matchExpressions:
    - key: usher.dev/admitted
      operator: DoesNotExist
  failurePolicy: Ignore
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - kube-system
      - kube-node-lease
      - usher-system
  rules:
  - apiGroups:
    - ''
    apiVersions:
    - v1
    operations:
    - CREATE
    resources:
    - pods/eviction
    scope: Namespaced
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: usher
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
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
  admissionReviewVersions:
  - v1
  sideEffects: NoneOnDryRun
  matchPolicy: Equivalent
  timeoutSeconds: 5
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      path: /validate
      port: 443
  failurePolicy: Fail
  matchConditions:
  - name: not-by-usher-controller
    expression: request.userInfo.username != "system:serviceaccount:usher-system:usher"
  - name: not-by-collectors
    expression: '!(request.userInfo.username in [ "system:kube-controller-manager", "system:serviceaccount:kube-system:generic-garbage-collector",
      "system:serviceaccount:kube-system:namespace-controller"]) || request.operation == "CREATE" || request.?subResource.orValue("")
      != "" || (request.operation == "UPDATE" && object.?spec != oldObject.?spec)'
  - name: not-a-withdrawal
    expression: request.resource.resource != "evictionrequests" || request.operation != "UPDATE" || !(object.?spec.?intent.orValue("")
      == "Withdrawn" && (oldObject.?spec.?intent.orValue("") != "Withdrawn" || (request.?subResource.orValue("") == "" &&
      object.?spec == oldObject.?spec && object.metadata.?finalizers == oldObject.metadata.?finalizers && object.metadata.?ownerReferences
      == oldObject.metadata.?ownerReferences && object.metadata.?labels.orValue({}).all(key, object.metadata.?labels[?key]
      == oldObject.metadata.?labels[?key]) && object.metadata.?annotations.orValue({}).all(key, object.metadata.?annotations[?key]
      == oldObject.metadata.?annotations[?key]) && !object.metadata.?annotations[?"usher.dev/queued-time"].hasValue() && (oldObject.metadata.?annotations[?"usher.dev/queued-time"].hasValue()
      || (object.metadata.?labels.orValue({}) == oldObject.metadata.?labels.orValue({}) && object.metadata.?annotations.orValue({})
      == oldObject.metadata.?annotations.orValue({}))))) && object.metadata.?finalizers.orValue([]).all(each, each in oldObject.metadata.?finalizers.orValue([]))
      && object.metadata.?ownerReferences.orValue([]).all(each, each in oldObject.metadata.?ownerReferences.orValue([])) &&
      object.metadata.?annotations.orValue({}).all(key, !key.startsWith("usher.dev/") || object.metadata.?annotations[?key]
      == oldObject.metadata.?annotations[?key]))
  rules:
  - apiGroups:
    - lifecycle.k8s.io
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - evictions
    - evictionrequests
    scope: Namespaced
  - apiGroups:
    - lifecycle.k8s.io
    apiVersions:
    - v1alpha1
    operations:
    - UPDATE
    resources:
    - evictions/status
    - evictionrequests/status
    scope: Namespaced
  - apiGroups:
    - lifecycle.k8s.io
    apiVersions:
    - v1alpha1
    operations:
    - DELETE
    resources:
    - evictions
    scope: Namespaced
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: usher-policies
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
webhooks:
- name: policies.validate.usher.dev
  admissionReviewVersions:
  - v1
  sideEffects: None
  matchPolicy: Equivalent
  timeoutSeconds: 5
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      path: /validate
      port: 443
  failurePolicy: Ignore
  matchConditions:
  - name: not-by-usher-controller
    expression: request.userInfo.username != "system:serviceaccount:usher-system:usher"
  rules:
  - apiGroups:
    - usher.dev
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - responderpolicies
    scope: Namespaced
  - apiGroups:
    - usher.dev
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - clusterresponderpolicies
    scope: Cluster
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: usher-withdrawals
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
webhooks:
- name: withdrawals.validate.usher.dev
  admissionReviewVersions:
  - v1
  sideEffects: None
  matchPolicy: Equivalent
  timeoutSeconds: 5
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      path: /validate
      port: 443
  failurePolicy: Ignore
  matchConditions:
  - name: not-by-usher-controller
    expression: request.userInfo.username != "system:serviceaccount:usher-system:usher"
  - name: not-by-collectors
    expression: '!(request.userInfo.username in [ "system:kube-controller-manager", "system:serviceaccount:kube-system:generic-garbage-collector",
      "system:serviceaccount:kube-system:namespace-controller"]) || request.operation == "CREATE" || request.?subResource.orValue("")
      != "" || (request.operation == "UPDATE" && object.?spec != oldObject.?spec)'
  - name: a-withdrawal
    expression: request.operation == "DELETE" || (object.?spec.?intent.orValue("") == "Withdrawn" && (oldObject.?spec.?intent.orValue("")
      != "Withdrawn" || (request.?subResource.orValue("") == "" && object.?spec == oldObject.?spec && object.metadata.?finalizers
      == oldObject.metadata.?finalizers && object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences && object.metadata.?labels.orValue({}).all(key,
      object.metadata.?labels[?key] == oldObject.metadata.?labels[?key]) && object.metadata.?annotations.orValue({}).all(key,
      object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key]) && !object.metadata.?annotations[?"usher.dev/queued-time"].hasValue()
      && (oldObject.metadata.?annotations[?"usher.dev/queued-time"].hasValue() || (object.metadata.?labels.orValue({}) ==
      oldObject.metadata.?labels.orValue({}) && object.metadata.?annotations.orValue({}) == oldObject.metadata.?annotations.orValue({})))))
      && object.metadata.?finalizers.orValue([]).all(each, each in oldObject.metadata.?finalizers.orValue([])) && object.metadata.?ownerReferences.orValue([]).all(each,
      each in oldObject.metadata.?ownerReferences.orValue([])) && object.metadata.?annotations.orValue({}).all(key, !key.startsWith("usher.dev/")
      || object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key]))
  rules:
  - apiGroups:
    - lifecycle.k8s.io
    apiVersions:
    - v1alpha1
    operations:
    - UPDATE
    - DELETE
    resources:
    - evictionrequests
    scope: Namespaced
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: usher-pods
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    admissions.enforcer/disabled: 'true'
webhooks:
- name: pods.validate.usher.dev
  admissionReviewVersions:
  - v1
  sideEffects: None
  matchPolicy: Equivalent
  timeoutSeconds: 5
  clientConfig:
    service:
      namespace: usher-system
      name: usher
      path: /validate
      port: 443
  failurePolicy: Ignore
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values:
      - kube-system
      - kube-node-lease
      - usher-system
  matchConditions:
  - name: declares-responders
    expression: '[(request.operation == "CREATE" ? [object, dyn({})] : [object, oldObject]).map(o, [optional.of(o), o.?template,
      o.?spec.?template, o.?spec.?jobTemplate.?spec.?template].map(pod, [pod.?metadata.?annotations[?"usher.dev/eviction-responders"],
      pod.?spec.?evictionResponders])) ].exists(declared, declared[0] != declared[1]) || (request.resource.resource != "pods"
      && request.operation == "UPDATE" && [[object, oldObject].map(o, o.?template.or(o.?spec.?template).or(o.?spec.?jobTemplate.?spec.?template).orValue({}))
      ].exists(pod, (pod[0].?metadata.?annotations[?"usher.dev/eviction-responders"].hasValue() || pod[0].?spec.?evictionResponders.hasValue())
      && pod[0] != pod[1])) || (request.resource.resource == "deployments" && object.metadata.?labels[?"usher.dev/surge"].hasValue()
      && !object.spec.template.metadata.?labels[?"usher.dev/surge"].hasValue()) || (request.resource.resource == "deployments"
      && !(object.spec.template.metadata.?labels[?"usher.dev/surge"].orValue("true") in ["true", "false"]))'
  rules:
  - apiGroups:
    - ''
    apiVersions:
    - v1
    operations:
    - CREATE
    - UPDATE
    resources:
    - pods
    - podtemplates
    - replicationcontrollers
    scope: Namespaced
  - apiGroups:
    - ''
    apiVersions:
    - v1
    operations:
    - UPDATE
    resources:
    - pods/status
    scope: Namespaced
  - apiGroups:
    - apps
    apiVersions:
    - v1
    operations:
    - CREATE
    - UPDATE
    resources:
    - daemonsets
    - deployments
    - replicasets
    - statefulsets
    scope: Namespaced
  - apiGroups:
    - batch
    apiVersions:
    - v1
    operations:
    - CREATE
    - UPDATE
    resources:
    - cronjobs
    - jobs
    scope: Namespaced
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: usher-only-bundles
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - admissionregistration.k8s.io
      apiVersions:
      - v1
      operations:
      - UPDATE
      resources:
      - validatingwebhookconfigurations
      - mutatingwebhookconfigurations
  matchConditions:
  - name: by-usher
    expression: request.userInfo.username in ["system:serviceaccount:usher-system:usher"]
  variables:
  - name: before
    expression: dyn(oldObject).?webhooks.orValue([])
  - name: after
    expression: dyn(object).?webhooks.orValue([])
  - name: mayWritePath
    expression: dyn(oldObject).metadata.?annotations[?"usher.dev/inject-gate-secret"].orValue("") == "true"
  validations:
  - message: Usher's accounts may change nothing but caBundle; this is about metadata
    expression: '["labels", "annotations", "ownerReferences", "finalizers"].all(field, dyn(object).metadata[?field] == dyn(oldObject).metadata[?field])'
  - message: Usher's accounts may change nothing but caBundle; this is about webhooks
    expression: variables.after.size() == variables.before.size() && variables.after.all(new, variables.before.exists(old,
      ["name", "rules", "matchConditions", "matchPolicy", "namespaceSelector", "objectSelector", "failurePolicy", "reinvocationPolicy",
      "sideEffects", "timeoutSeconds", "admissionReviewVersions"] .all(field, new[?field] == old[?field]) && new.clientConfig[?"url"]
      == old.clientConfig[?"url"] && ["namespace", "name", "port"].all(field, new.clientConfig[?"service"][?field] == old.clientConfig[?"service"][?field])
      && (new.clientConfig[?"service"][?"path"] == old.clientConfig[?"service"][?"path"] || variables.mayWritePath && new.failurePolicy
      == "Ignore" && new.clientConfig[?"service"][?"path"].orValue("").matches("^/gate/[a-z0-9]{32,128}$"))))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: usher-gate-cluster-policies
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    usher.dev/denies: 'true'
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: usher.dev/v1alpha1
    kind: ClusterResponderPolicy
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: NotIn
        values:
        - kube-system
        - kube-node-lease
        - usher-system
      - key: usher.dev/fail-closed
        operator: NotIn
        values:
        - 'false'
    objectSelector:
      matchExpressions:
      - key: usher.dev/admitted
        operator: DoesNotExist
    resourceRules:
    - apiGroups:
      - ''
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - pods/eviction
      scope: Namespaced
  matchConditions:
  - name: protects-pods
    expression: size(params.spec.?responders.orValue([])) > 0 || has(params.spec.wait) || params.metadata.name == "usher-controller-coverage"
  - name: not-for-the-surge-label
    expression: params.metadata.name != "usher-controller-surge"
  - name: not-managed-by-gke
    expression: request.namespace != "gke-gmp-system" && !request.namespace.startsWith("gke-managed-")
  - name: not-a-probe
    expression: '!(request.name == "usher-probe" && request.dryRun)'
  variables:
  - name: labels
    expression: namespaceObject.metadata.labels
  - name: coversNamespace
    expression: 'params.spec.?namespaceSelector.?matchLabels.orValue({}).all(key, key in variables.labels && variables.labels[key]
      == params.spec.namespaceSelector.matchLabels[key]) && params.spec.?namespaceSelector.?matchExpressions.orValue([]).all(each,
      each.operator in ["Exists", "DoesNotExist"] ? (each.key in variables.labels) == (each.operator == "Exists") : (each.key
      in variables.labels && variables.labels[each.key] in each.?values.orValue([])) == (each.operator == "In"))'
  - name: cause
    expression: 'params.metadata.name == "usher-controller-coverage" ? "a pod in this namespace lists a responder" : "ClusterResponderPolicy
      " + params.metadata.name + " may protect this pod"'
  - name: labelCommand
    expression: '"kubectl label namespace " + request.namespace + " usher.dev/fail-closed"'
  - name: undo
    expression: 'variables.labels[?"usher.dev/fail-closed"].orValue("") == "true" ? "=true --overwrite" : "-"'
  validations:
  - expression: '!variables.coversNamespace'
    reason: Forbidden
    messageExpression: variables.cause + ", and Usher did not answer. Run the drain again. If this repeats, run 'usher check'."
      + " To let this namespace's pods go without their policies and responders while Usher does not answer," + " run '" +
      variables.labelCommand + "=false --overwrite'." + " When Usher is back, run '" + variables.labelCommand + variables.undo
      + "'." + " See docs/outages.md#evict-pods-without-usher in Usher's manual."
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: usher-gate
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    usher.dev/denies: 'true'
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: usher.dev/v1alpha1
    kind: EvictionHold
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: NotIn
        values:
        - kube-system
        - kube-node-lease
        - usher-system
      - key: usher.dev/fail-closed
        operator: NotIn
        values:
        - 'false'
    objectSelector:
      matchExpressions:
      - key: usher.dev/admitted
        operator: DoesNotExist
    resourceRules:
    - apiGroups:
      - ''
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - pods/eviction
      scope: Namespaced
  matchConditions:
  - name: holds-this-pod
    expression: params.spec.pod.name == request.name && params.?status.?phase.orValue("") in ["Waiting", "Responding"] &&
      object.?deleteOptions.?preconditions.?uid.orValue(params.spec.pod.uid) == params.spec.pod.uid && params.metadata.?annotations[?"usher.dev/release"].orValue("")
      != "true"
  - name: not-managed-by-gke
    expression: request.namespace != "gke-gmp-system" && !request.namespace.startsWith("gke-managed-")
  - name: not-a-probe
    expression: '!(request.name == "usher-probe" && request.dryRun)'
  variables:
  - name: labels
    expression: namespaceObject.metadata.labels
  - name: coversNamespace
    expression: 'true'
  - name: cause
    expression: '"pod " + request.name + " is still held"'
  - name: labelCommand
    expression: '"kubectl label namespace " + request.namespace + " usher.dev/fail-closed"'
  - name: undo
    expression: 'variables.labels[?"usher.dev/fail-closed"].orValue("") == "true" ? "=true --overwrite" : "-"'
  validations:
  - expression: '!variables.coversNamespace'
    reason: Forbidden
    messageExpression: variables.cause + ", and Usher did not answer. Run the drain again. If this repeats, run 'usher check'."
      + " To let this namespace's pods go without their policies and responders while Usher does not answer," + " run '" +
      variables.labelCommand + "=false --overwrite'." + " When Usher is back, run '" + variables.labelCommand + variables.undo
      + "'." + " See docs/outages.md#evict-pods-without-usher in Usher's manual."
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: usher-gate-policies
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
  annotations:
    usher.dev/denies: 'true'
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: usher.dev/v1alpha1
    kind: ResponderPolicy
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: NotIn
        values:
        - kube-system
        - kube-node-lease
        - usher-system
      - key: usher.dev/fail-closed
        operator: NotIn
        values:
        - 'false'
    objectSelector:
      matchExpressions:
      - key: usher.dev/admitted
        operator: DoesNotExist
    resourceRules:
    - apiGroups:
      - ''
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - pods/eviction
      scope: Namespaced
  matchConditions:
  - name: protects-pods
    expression: size(params.spec.?responders.orValue([])) > 0 || has(params.spec.wait)
  - name: not-managed-by-gke
    expression: request.namespace != "gke-gmp-system" && !request.namespace.startsWith("gke-managed-")
  - name: not-a-probe
    expression: '!(request.name == "usher-probe" && request.dryRun)'
  variables:
  - name: labels
    expression: namespaceObject.metadata.labels
  - name: coversNamespace
    expression: 'true'
  - name: cause
    expression: '"ResponderPolicy " + params.metadata.name + " may protect this pod"'
  - name: labelCommand
    expression: '"kubectl label namespace " + request.namespace + " usher.dev/fail-closed"'
  - name: undo
    expression: 'variables.labels[?"usher.dev/fail-closed"].orValue("") == "true" ? "=true --overwrite" : "-"'
  validations:
  - expression: '!variables.coversNamespace'
    reason: Forbidden
    messageExpression: variables.cause + ", and Usher did not answer. Run the drain again. If this repeats, run 'usher check'."
      + " To let this namespace's pods go without their policies and responders while Usher does not answer," + " run '" +
      variables.labelCommand + "=false --overwrite'." + " When Usher is back, run '" + variables.labelCommand + variables.undo
      + "'." + " See docs/outages.md#evict-pods-without-usher in Usher's manual."
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: usher-holds
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - usher.dev
      apiVersions:
      - v1alpha1
      operations:
      - CREATE
      - UPDATE
      resources:
      - evictionholds
      scope: Namespaced
  validations:
  - message: only Usher writes an EvictionHold; to let the pod go despite its policies and responders, annotate it usher.dev/release=true
    reason: Forbidden
    expression: (oldObject != null && object.spec == oldObject.spec && object.?status == oldObject.?status) || authorizer.group("usher.dev").resource("evictionholds").check("create").allowed()
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: usher-only-bundles
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  policyName: usher-only-bundles
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: usher-gate-cluster-policies
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  policyName: usher-gate-cluster-policies
  validationActions:
  - Deny
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: usher-gate
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  policyName: usher-gate
  validationActions:
  - Deny
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: usher-gate-policies
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  policyName: usher-gate-policies
  validationActions:
  - Deny
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: usher-holds
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  policyName: usher-holds
  validationActions:
  - Deny
