{{/* Shared parts of the webhook configurations.

     Each optional webhook needs its own configuration: the caBundle injector co-owns the list entry,
     so an entry that Helm removes would remain with only its caBundle, which is invalid. Add a new
     configuration to usher.validatingNames or usher.mutatingNames, or it gets no caBundle. */}}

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
- {{ toYaml $name }}
- {{ $name }}-withdrawals
- {{ $name }}-policies
{{- if .Values.registration.pods.enabled }}
- {{ $name }}-pods
{{- end }}
{{- if ne .Values.gate "off" }}
- {{ $name }}-gate
{{- end }}
{{- if eq (include "usher.failClosedBy" .) "pod" }}
- {{ $name }}-gate-closed-namespaces
{{- end }}
{{- if include "usher.failClosedBy" . }}
- {{ $name }}-gate-closed
{{- end }}
{{- end -}}

{{/* The MutatingWebhookConfigurations, as a YAML list. */}}
{{- define "usher.mutatingNames" -}}
{{- $name := include "usher.fullname" . -}}
{{- if .Values.registration.mutating.enabled -}}
- {{ toYaml $name }}
{{- end }}
{{- if include "usher.registersResponders" . }}
- {{ $name }}-pods
{{- end }}
{{- if .Values.registration.pods.enabled }}
- {{ $name }}-pod-updates
{{- end }}
{{- if ne .Values.gate "off" }}
- {{ $name }}-gate
- {{ $name }}-gate-retry
{{- end }}
{{- end -}}

{{/* Metadata of a webhook configuration. Takes `root` and, optionally, `suffix` and `annotations`. */}}
{{- define "usher.webhookMetadata" -}}
{{- /* Stops AKS from editing namespaceSelector, which would conflict with server-side apply. */ -}}
{{- $annotations := mergeOverwrite (dict "admissions.enforcer/disabled" "true") (default dict .root.Values.registration.annotations) -}}
{{- $annotations = merge $annotations (default dict .annotations) -}}
{{- if eq .root.Values.certificates.source "cert-manager" -}}
{{- /* Read by cert-manager's CA injector. */ -}}
{{- $_ := set $annotations "cert-manager.io/inject-ca-from" (printf "%s/%s" .root.Release.Namespace (include "usher.fullname" .root)) -}}
{{- end -}}
{{ include "usher.metadata" (dict "root" .root "suffix" .suffix "annotations" $annotations "clusterWide" true) }}
{{- end -}}

{{/* A clientConfig, by Service or URL. It has a caBundle only if the user gave one.
     Takes `root` and `path`. */}}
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

{{/* Skips the controller's writes. It validates them with the same rules before sending them. */}}
{{- define "usher.notByController" -}}
{{- if .Values.controller.enabled }}
- name: not-by-usher-controller
  expression: {{ printf "request.userInfo.username != %q" (include "usher.controllerUser" .) | quote }}
{{- end }}
{{- end -}}

{{/* Skips garbage collection and namespace deletion, which remove owner references, finalizers
     and objects. The user names match rules/rule_parts/callers.py. kube-controller-manager may also run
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
&& (oldObject.?spec.?intent.orValue("") != "Withdrawn"
|| {{ include "usher.leavesQueue" . }})
&& object.metadata.?finalizers.orValue([]).all(each,
each in oldObject.metadata.?finalizers.orValue([]))
&& object.metadata.?ownerReferences.orValue([]).all(each,
each in oldObject.metadata.?ownerReferences.orValue([]))
&& object.metadata.?annotations.orValue({}).all(key, !key.startsWith("usher.dev/")
|| object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key]))
{{- end -}}

{{/* Whether an UPDATE takes a request out of the queue for slots, in which its intent is Withdrawn
     already, or repeats a withdrawal. The first may only remove labels and annotations, and the
     second may change nothing. */}}
{{- define "usher.leavesQueue" -}}
(request.?subResource.orValue("") == ""
&& object.?spec == oldObject.?spec
&& object.metadata.?finalizers == oldObject.metadata.?finalizers
&& object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
&& object.metadata.?labels.orValue({}).all(key,
object.metadata.?labels[?key] == oldObject.metadata.?labels[?key])
&& object.metadata.?annotations.orValue({}).all(key,
object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key])
&& !object.metadata.?annotations[?"usher.dev/queued-time"].hasValue()
&& (oldObject.metadata.?annotations[?"usher.dev/queued-time"].hasValue()
|| (object.metadata.?labels.orValue({}) == oldObject.metadata.?labels.orValue({})
&& object.metadata.?annotations.orValue({}) == oldObject.metadata.?annotations.orValue({}))))
{{- end -}}

{{/* Namespaces whose pods never wait for Usher, so that it cannot block its own recovery.
     kube-node-lease has no pods, but GKE flags webhooks that match it. */}}
{{- define "usher.excludedNamespaces" -}}
{{ toYaml (uniq (list "kube-system" "kube-node-lease" .Release.Namespace)) }}
{{- end -}}

{{/* The user's namespaceSelector without those namespaces. Takes `root`, `selector`, and the `kind`
     and `suffix` of the webhook configuration. */}}
{{- define "usher.podNamespaces" -}}
{{- $excluded := include "usher.excludedNamespaces" .root | fromYamlArray -}}
{{- $aksSelector := include "usher.selectorOwnedByAKS" (dict "root" .root "kind" .kind "suffix" .suffix) -}}
{{- $addedByAKS := list -}}
{{- range (fromYaml $aksSelector).matchExpressions -}}
{{- if has .key (list "control-plane" "kubernetes.azure.com/managedby") }}{{ $addedByAKS = append $addedByAKS . }}{{ end -}}
{{- end -}}
{{- /* A selector that AKS owns must stay as it is, and older charts did not exclude this namespace. */ -}}
{{- if and $addedByAKS (not (contains "kube-node-lease" $aksSelector)) -}}
{{- $excluded = without $excluded "kube-node-lease" -}}
{{- end -}}
{{- $exclusion := dict "key" "kubernetes.io/metadata.name" "operator" "NotIn" "values" $excluded -}}
{{- $selector := deepCopy (default dict .selector) -}}
{{- $_ := set $selector "matchExpressions" (concat (list $exclusion) (default list $selector.matchExpressions) $addedByAKS | uniq) -}}
{{ toYaml $selector }}
{{- end -}}
