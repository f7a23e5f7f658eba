{{- include "usher.resolveValues" . -}}
{{- $v := .Values }}
{{- $isOwn := eq $v.certificates.source "own" }}
{{- $isSidecar := eq $v.topology "sidecar" }}
{{- range $workload := include "usher.workloads" . | fromYamlArray }}
{{- $selector := include "usher.workloadSelector" (dict "root" $ "suffix" .suffix) }}
{{- $account := include "usher.workloadAccount" (dict "root" $ "suffix" .suffix) }}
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
    {{- include "usher.strategy" (dict "root" $ "isWebhook" $isWebhook) | fromYaml | toYaml | nindent 4 }}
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
      {{- include "usher.anyPod" (dict "root" $ "account" $account "priorityClassName" $v.priorityClassName) | nindent 6 }}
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
          {{- include "usher.container" (dict "root" $ "part" "certs") | nindent 10 }}
      {{- end }}
      containers:
        {{- range ternary (without .parts "certs") .parts $isSidecar }}
        - {{ include "usher.container" (dict "root" $ "part" .) | nindent 10 | trim }}
        {{- end }}
      {{- if or $isWebhook $v.extraVolumes }}
      volumes:
        {{- if $isWebhook }}
        # The key pair and the gate secret: from the sidecar agent, or the Secret without its CA key.
        {{- if and $isSidecar $isOwn }}
        - emptyDir: {medium: Memory, sizeLimit: 1Mi}
          name: certs
        {{- else }}
        - name: certs
          secret:
            secretName: {{ include "usher.secretName" $ | quote }}
            defaultMode: 288 # 0440
            items:
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
              {{- if include "usher.agentHasGateSecret" $ }}
              - {key: gate-secret, path: gate-secret}
              {{- end }}
        {{- end }}
        {{- end }}
        {{- with $v.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if and $isWebhook $v.webhook.clientCAConfigMap }}
        - name: usher-client-ca
          configMap:
            name: {{ $v.webhook.clientCAConfigMap | quote }}
        {{- end }}
        {{- if and $isWebhook (include "usher.mountsGateSecret" $) }}
        - name: usher-gate
          secret:
            secretName: {{ include "usher.fullname" $ }}-gate
            # An installer that takes over may delete the Secret, and its apply keeps the volume.
            optional: true
        {{- end }}
      {{- end }}
      {{- with $v.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ toYaml (merge (dict) . (dict "labelSelector" (dict "matchLabels" ($selector | fromYaml)))) | nindent 10 | trim }}
        {{- end }}
      {{- end }}
      {{- if or $v.affinity $v.topologySpreadConstraints }}
      affinity:
        {{- with $v.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if and $v.topologySpreadConstraints (not (hasKey (default dict $v.affinity) "podAntiAffinity")) }}
        # The scheduler ignores all soft spread constraints on a node that lacks the key of one.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    {{- $selector | fromYaml | toYaml | nindent 20 }}
                topologyKey: kubernetes.io/hostname
              weight: 100
        {{- end }}
      {{- end }}
{{- end }}
