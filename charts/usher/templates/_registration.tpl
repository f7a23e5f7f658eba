{{/* Shared parts of the webhook configurations. */}}

{{/* Not empty if policies register responders for pods. */}}
{{- define "usher.registersResponders" -}}
{{- if and .Values.registration.pods.enabled .Values.registration.pods.policies (has "register-responders" .Values.webhook.mutations) }}true{{ end -}}
{{- end -}}

{{/* The labels that select pods for surge. Without the pod webhook, the default selects none, and
     surge serves only keepAvailable. */}}
{{- define "usher.surgePods" -}}
{{- if or (include "usher.registersResponders" .) (ne .Values.surge.pods "usher.dev/surge=true") }}
{{- .Values.surge.pods }}
{{- end }}
{{- end -}}

{{/* The ValidatingWebhookConfigurations, as a YAML list. */}}
{{- define "usher.validatingNames" -}}
{{- $name := include "usher.fullname" . -}}
{{- $names := list $name (printf "%s-withdrawals" $name) (printf "%s-policies" $name) -}}
{{- if .Values.registration.pods.enabled }}{{ $names = append $names (printf "%s-pods" $name) }}{{ end -}}
{{- range include "usher.gateWebhooks" . | fromYamlArray -}}
{{- if eq .kind "Validating" }}{{ $names = append $names (print $name .suffix) }}{{ end -}}
{{- end -}}
{{ toYaml $names }}
{{- end -}}

{{/* The MutatingWebhookConfigurations, as a YAML list. */}}
{{- define "usher.mutatingNames" -}}
{{- $name := include "usher.fullname" . -}}
{{- $names := list -}}
{{- if .Values.registration.mutating.enabled }}{{ $names = append $names $name }}{{ end -}}
{{- if include "usher.registersResponders" . }}{{ $names = append $names (printf "%s-pods" $name) }}{{ end -}}
{{- if .Values.registration.pods.enabled }}{{ $names = append $names (printf "%s-pod-updates" $name) }}{{ end -}}
{{- range include "usher.gateWebhooks" . | fromYamlArray -}}
{{- if eq .kind "Mutating" }}{{ $names = append $names (print $name .suffix) }}{{ end -}}
{{- end -}}
{{ toYaml $names }}
{{- end -}}

{{/* Header of a webhook configuration. Takes (list root kind suffix annotations...). Each
     optional webhook needs its own configuration: the caBundle injector co-owns the list entry, so
     an entry that Helm removes would remain with only its caBundle, which is invalid. */}}
{{- define "usher.configuration" -}}
{{- $root := first . -}}
{{- /* Stops AKS from editing namespaceSelector, which would conflict with server-side apply. */ -}}
{{- $annotations := mergeOverwrite (dict "admissions.enforcer/disabled" "true") (default dict $root.Values.registration.annotations) -}}
{{- range slice . 3 }}{{ $annotations = merge $annotations . }}{{ end -}}
{{- if eq $root.Values.certificates.source "cert-manager" -}}
{{- /* Read by cert-manager's CA injector. */ -}}
{{- $_ := set $annotations "cert-manager.io/inject-ca-from" (printf "%s/%s" $root.Release.Namespace (include "usher.fullname" $root)) -}}
{{- end -}}
apiVersion: admissionregistration.k8s.io/v1
kind: {{ index . 1 }}WebhookConfiguration
{{ include "usher.metadata" (dict "root" $root "suffix" (index . 2) "annotations" $annotations "clusterWide" true) }}
{{- end -}}

{{/* The clientConfig for `.path`, by Service or URL. It has a caBundle only if the user gave
     one. */}}
{{- define "usher.clientConfig" -}}
{{- $v := .root.Values -}}
{{- if $v.webhook.url -}}
url: {{ printf "%s%s" (trimSuffix "/" $v.webhook.url) .path | quote }}
{{- else -}}
service:
  namespace: {{ .root.Release.Namespace | quote }}
  name: {{ include "usher.fullname" .root | quote }}
  {{- with .path }}
  path: {{ . }}
  {{- end }}
  port: {{ int $v.service.port }}
{{- end }}
{{- with $v.certificates.existingSecret.caBundle }}
caBundle: {{ b64enc . }}
{{- end }}
{{- end -}}

{{/* Fields shared by all webhooks. `.at` holds the webhook's values. */}}
{{- define "usher.webhook" -}}
admissionReviewVersions: [v1]
sideEffects: {{ default "None" .sideEffects }}
matchPolicy: Equivalent
timeoutSeconds: {{ int .at.timeoutSeconds }}
clientConfig:
  {{- include "usher.clientConfig" . | nindent 2 }}
{{- with .at.objectSelector }}
objectSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* Skips the controller's writes. It validates them with the same rules before sending them. */}}
{{- define "usher.notByController" -}}
{{- if .Values.controller.enabled }}
- name: not-by-usher-controller
  expression: {{ printf "request.userInfo.username != %q" (include "usher.controllerUser" .) | quote }}
{{- end }}
{{- end -}}

{{/* Skips garbage collection and namespace deletion, which remove owner references, finalizers
     and objects. The user names match rules/_rule_parts/callers.py. kube-controller-manager may also run
     the upstream controller, so its creates and status updates are still validated. */}}
{{- define "usher.notByCollectors" -}}
- name: not-by-collectors
  expression: >-
    !(request.userInfo.username in [
    "system:kube-controller-manager",
    "system:serviceaccount:kube-system:generic-garbage-collector",
    "system:serviceaccount:kube-system:namespace-controller"])
    || request.operation == "CREATE"
    || request.?subResource.orValue("") != ""
    || (request.operation == "UPDATE" && object.?spec != oldObject.?spec)
{{- end -}}

{{/* Whether an UPDATE withdraws an EvictionRequest. Such a write may fail open, so it must not
     add anything that the guard requester-identity protects. */}}
{{- define "usher.withdraws" -}}
(object.?spec.?intent.orValue("") == "Withdrawn"
&& oldObject.?spec.?intent.orValue("") != "Withdrawn"
&& object.metadata.?finalizers.orValue([]).all(each,
each in oldObject.metadata.?finalizers.orValue([]))
&& object.metadata.?ownerReferences.orValue([]).all(each,
each in oldObject.metadata.?ownerReferences.orValue([]))
&& object.metadata.?annotations.orValue({}).all(key, !key.startsWith("usher.dev/")
|| object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key]))
{{- end -}}

{{/* Matches writes that add or change the responders of a pod or pod template, and Deployments
     with a misplaced or mistyped surge label. Other writes, such as status updates, never reach
     the webhook. */}}
{{- define "usher.declaresResponders" -}}
- name: declares-responders
  expression: >-
    [(request.operation == "CREATE" ? [object, dyn({})] : [object, oldObject]).map(o,
    [optional.of(o), o.?template, o.?spec.?template, o.?spec.?jobTemplate.?spec.?template].map(pod,
    [pod.?metadata.?annotations[?"usher.dev/eviction-responders"], pod.?spec.?evictionResponders]))
    ].exists(declared, declared[0] != declared[1])
    || (request.resource.resource == "deployments"
    && object.metadata.?labels[?"usher.dev/surge"].hasValue()
    && !object.spec.template.metadata.?labels[?"usher.dev/surge"].hasValue())
    || (request.resource.resource == "deployments"
    && !(object.spec.template.metadata.?labels[?"usher.dev/surge"].orValue("true") in ["true", "false"]))
{{- end -}}

{{/* Namespaces whose pods never wait for Usher, so that it cannot block its own recovery.
     kube-node-lease has no pods, but GKE flags webhooks that match it. */}}
{{- define "usher.excludedNamespaces" -}}
{{ toYaml (uniq (list "kube-system" "kube-node-lease" .Release.Namespace)) }}
{{- end -}}

{{/* A namespaceSelector without those namespaces. Takes (list root selector kind suffix), where
     kind and suffix identify the webhook configuration. */}}
{{- define "usher.podNamespaces" -}}
{{- $excluded := include "usher.excludedNamespaces" (first .) | fromYamlArray -}}
{{- $configuration := prepend (slice . 2) (first .) -}}
{{- $aks := include "usher.aksExpressions" $configuration | fromYamlArray -}}
{{- /* A selector that AKS owns must stay as it is, and older charts did not exclude this namespace. */ -}}
{{- if and $aks (not (include "usher.excludesNodeLeases" $configuration)) -}}
{{- $excluded = without $excluded "kube-node-lease" -}}
{{- end -}}
{{- $own := dict "key" "kubernetes.io/metadata.name" "operator" "NotIn" "values" $excluded -}}
{{- $selector := deepCopy (default dict (index . 1)) -}}
{{- $_ := set $selector "matchExpressions" (concat (list $own) (default list $selector.matchExpressions) $aks | uniq) -}}
{{ toYaml $selector }}
{{- end -}}
