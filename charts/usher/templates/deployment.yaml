{{- include "usher.resolveValues" . -}}
{{- $v := .Values }}
{{- $isOwn := eq $v.certificates.source "own" }}
{{- $isSidecar := eq $v.topology "sidecar" }}
{{- range $workload := include "usher.workloads" . | fromYamlArray }}
{{- $selector := include "usher.selectorLabels" (list $ .) }}
{{- $isWebhook := has "webhook" .parts }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "usher.metadata" (dict "root" $ "suffix" .suffix "annotations" $v.deploymentAnnotations) }}
spec:
  {{- if not (and $isWebhook $v.autoscaling.enabled) }}
  replicas: {{ .replicas }}
  {{- end }}
  revisionHistoryLimit: {{ int $v.revisionHistoryLimit }}
  strategy:
    {{- include "usher.strategy" (list $v $isWebhook) | fromYaml | toYaml | nindent 4 }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "usher.merged" (list
          $v.commonLabels
          $v.podLabels
          (dict "app.kubernetes.io/version" $.Chart.AppVersion)
          (include "usher.podLabels" $ | fromYaml)
          ($selector | fromYaml)
        ) | nindent 8 }}
      annotations:
        {{- include "usher.merged" (list (dict "kubectl.kubernetes.io/default-container" (first .parts)) $v.podAnnotations) | nindent 8 }}
        {{- if and $isWebhook $v.registration.gate.secret }}
        checksum/gate-secret: {{ sha256sum $v.registration.gate.secret | quote }}
        {{- end }}
    spec:
      {{- include "usher.anyPod" (list $ (include "usher.serviceAccountName" (list $ .)) $v.priorityClassName) | nindent 6 }}
      terminationGracePeriodSeconds: {{ int $v.terminationGracePeriodSeconds }}
      {{- if and $isWebhook $v.hostNetwork }}
      hostNetwork: true
      {{- end }}
      {{- with default (ternary "ClusterFirstWithHostNet" "" (and $isWebhook $v.hostNetwork)) $v.dnsPolicy }}
      dnsPolicy: {{ . }}
      {{- end }}
      {{- if and $isSidecar $isOwn }}
      initContainers:
        # A native sidecar. The other containers start once it has a certificate.
        - restartPolicy: Always
          {{- include "usher.container" (list $ "certs") | nindent 10 }}
      {{- end }}
      containers:
        {{- range ternary (without .parts "certs") .parts $isSidecar }}
        - {{ include "usher.container" (list $ .) | nindent 10 | trim }}
        {{- end }}
      {{- $volumes := default list $v.extraVolumes }}
      {{- if $isWebhook }}{{ $volumes = prepend $volumes (include "usher.certsVolume" $ | fromYaml) }}{{ end }}
      {{- if and $isWebhook $v.webhook.clientCAConfigMap }}
      {{- $volumes = append $volumes (dict "name" "usher-client-ca" "configMap" (dict "name" $v.webhook.clientCAConfigMap)) }}
      {{- end }}
      {{- if and $isWebhook (include "usher.mountsGateSecret" $) }}
      {{- $volumes = append $volumes (include "usher.gateSecretVolume" $ | fromYaml) }}
      {{- end }}
      {{- with $volumes }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $v.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ toYaml (merge (dict) . (dict "labelSelector" (dict "matchLabels" ($selector | fromYaml)))) | nindent 10 | trim }}
        {{- end }}
      {{- end }}
      {{- with include "usher.affinity" (list $v $selector) | fromYaml }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
