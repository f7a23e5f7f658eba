{{/* One container per component ("part"): webhook, controller and certs. */}}

{{- define "usher.image" -}}
{{- $image := .Values.image -}}
{{- $registry := default .Values.global.imageRegistry $image.registry -}}
{{- with $registry }}{{ . }}/{{ end }}{{ $image.repository -}}
{{- if $image.digest }}@{{ $image.digest }}{{ else }}:{{ default .Chart.AppVersion $image.tag }}{{ end -}}
{{- end -}}

{{/* The names of the image pull Secrets, as a YAML list. Parent charts may pass plain names.
     A pod in extraObjects needs this together with usher.image. */}}
{{- define "usher.pullSecrets" -}}
{{- $secrets := default list .Values.image.pullSecrets -}}
{{- range .Values.global.imagePullSecrets -}}
{{- $secrets = append $secrets (ternary (dict "name" .) . (kindIs "string" .)) -}}
{{- end -}}
{{ toYaml (uniq $secrets) }}
{{- end -}}

{{/* The health port of each component, as a YAML list. */}}
{{- define "usher.healthPorts" -}}
{{- $v := .Values -}}
- {part: webhook, name: webhook-health, port: {{ int $v.webhook.healthPort }}}
{{- if $v.controller.enabled }}
- {part: controller, name: control-health, port: {{ int $v.controller.healthPort }}}
{{- end }}
{{- if eq $v.certificates.source "own" }}
- {part: certs, name: certs-health, port: {{ int $v.certificates.own.healthPort }}}
{{- end }}
{{- end -}}

{{/* Fields shared by all containers. */}}
{{- define "usher.anyContainer" -}}
image: {{ include "usher.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- with .Values.securityContext }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* Fields shared by the containers that run once: those of `helm test` and the reports.
     Takes `root` and `resources`. */}}
{{- define "usher.jobContainer" -}}
{{ include "usher.anyContainer" .root }}
{{- with .root.Values.extraEnv }}
env:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- /* The container listens on no port, and its pod has a deadline. */}}
# These probes never start. They exist for admission policies that require them.
{{- range list "readiness" "liveness" }}
{{ . }}Probe:
  tcpSocket: {port: 1}
  initialDelaySeconds: {{ include "usher.never" . }}
{{- end }}
{{- with .resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The container of a component. Takes `root` and `part`. */}}
{{- define "usher.container" -}}
{{- $root := .root -}}
{{- $part := .part -}}
{{- $v := $root.Values -}}
{{- $component := get (dict "webhook" $v.webhook "controller" $v.controller "certs" $v.certificates.own) $part -}}
{{- $isWebhook := eq $part "webhook" -}}
{{- $isSidecar := and (eq $v.topology "sidecar") (not $isWebhook) -}}
{{- $health := dict -}}
{{- range include "usher.healthPorts" $root | fromYamlArray }}{{ if eq .part $part }}{{ $health = . }}{{ end }}{{ end -}}
name: {{ $part }}
{{ include "usher.anyContainer" $root }}
{{- if or $isWebhook $v.extraEnv }}
env:
  {{- /* An apply does not remove a variable that another installer has set. So a chart without a
       secret renders this one too, and unsets it with an optional key that does not exist. */}}
  {{- if and $isWebhook (not (include "usher.userSetsGateVariable" $root)) }}
  - name: USHER_GATE_SECRET
    valueFrom:
      secretKeyRef:
        key: {{ if $v.registration.gate.secret }}secret{{ else }}unset{{ end }}
        name: {{ include "usher.fullname" $root }}-gate
        optional: {{ empty $v.registration.gate.secret }}
  {{- end }}
  {{- with $v.extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
args:
  {{- /* A stopped container makes the whole pod unready, so `usher supervise` restarts sidecars in place. */}}
  {{- if $isSidecar }}
  - supervise
  {{- include "usher.flags" (dict "health-port" $health.port) | nindent 2 }}
  {{- include "usher.logFlags" $root | nindent 2 }}
  {{- end }}
  {{- include (printf "usher.%sArguments" $part) $root | nindent 2 }}
  {{- include "usher.commonLabelsFlag" $root | nindent 2 }}
  {{- with $component.extraArgs }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
ports:
  {{- if $isWebhook }}
  - {name: https, containerPort: {{ int $component.port }}, protocol: TCP}
  {{- end }}
  - {name: {{ $health.name }}, containerPort: {{ $health.port }}, protocol: TCP}
{{- include "usher.probes" (dict "root" $root "part" $part "port" $health.name "isSidecar" $isSidecar) }}
{{- with $component.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- $writesCerts := and $isSidecar (eq $part "certs") }}
{{- if or $isWebhook $writesCerts $v.extraVolumeMounts }}
volumeMounts:
  {{- if $isWebhook }}
  - {mountPath: /certs, name: certs, readOnly: true}
  {{- else if $writesCerts }}
  - {mountPath: /certs, name: certs}
  {{- end }}
  {{- with $v.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- if and $isWebhook $v.webhook.clientCAConfigMap }}
  - {mountPath: /client-ca, name: usher-client-ca, readOnly: true}
  {{- end }}
  {{- if and $isWebhook (include "usher.mountsGateSecret" $root) }}
  - {mountPath: /gate, name: usher-gate, readOnly: true}
  {{- end }}
{{- end }}
{{- end -}}
