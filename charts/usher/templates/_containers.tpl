{{/* One container per component ("part"): webhook, controller and certs. */}}

{{- define "usher.image" -}}
{{- $image := .Values.image -}}
{{- $registry := default .Values.global.imageRegistry $image.registry -}}
{{- with $registry }}{{ . }}/{{ end }}{{ $image.repository -}}
{{- if $image.digest }}@{{ $image.digest }}{{ else }}:{{ default .Chart.AppVersion $image.tag }}{{ end -}}
{{- end -}}

{{/* Image pull Secrets as a YAML list. Parent charts may pass plain names. */}}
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

{{/* Fields shared by all containers. Takes (list root envVar...). */}}
{{- define "usher.anyContainer" -}}
{{- $root := first . -}}
image: {{ include "usher.image" $root | quote }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
{{- with $root.Values.securityContext }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with concat (rest .) (default list $root.Values.extraEnv) }}
env:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* Fields shared by the containers that run once: those of `helm test` and the reports.
     Takes (list root resources). */}}
{{- define "usher.jobContainer" -}}
{{ include "usher.anyContainer" (list (first .)) }}
{{ include "usher.jobProbes" . }}
{{- with last . }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* Not empty if a component is a sidecar of the webhook. Takes (list root part). A stopped
     container makes the whole pod unready, so `usher supervise` restarts sidecars in place. */}}
{{- define "usher.isBeside" -}}
{{- if and (eq (first .).Values.topology "sidecar") (ne (last .) "webhook") }}true{{ end -}}
{{- end -}}

{{/* The container of a component. Takes (list root part). */}}
{{- define "usher.container" -}}
{{- $root := first . -}}
{{- $part := last . -}}
{{- $v := $root.Values -}}
{{- $own := get (dict "webhook" $v.webhook "controller" $v.controller "certs" $v.certificates.own) $part -}}
{{- $isBeside := include "usher.isBeside" . -}}
{{- $health := dict -}}
{{- range include "usher.healthPorts" $root | fromYamlArray }}{{ if eq .part $part }}{{ $health = . }}{{ end }}{{ end -}}
{{- $env := list -}}
{{- if eq $part "webhook" }}{{ $env = include "usher.gateSecretEnv" $root | fromYamlArray }}{{ end -}}
name: {{ $part }}
{{ include "usher.anyContainer" (prepend $env $root) }}
args:
  {{- if $isBeside }}
  - supervise
  {{- include "usher.flags" (dict "health-port" $health.port) | nindent 2 }}
  {{- include "usher.logFlags" $root | nindent 2 }}
  {{- end }}
  {{- include (printf "usher.%sArguments" $part) $root | nindent 2 }}
  {{- include "usher.commonLabelsFlag" $root | nindent 2 }}
  {{- with $own.extraArgs }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
ports:
  {{- if eq $part "webhook" }}
  - {name: https, containerPort: {{ int $own.port }}, protocol: TCP}
  {{- end }}
  - {name: {{ $health.name }}, containerPort: {{ $health.port }}, protocol: TCP}
{{- include "usher.probes" (list $root $part $health.name) }}
{{- with $own.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- $mounts := default list $v.extraVolumeMounts -}}
{{- if eq $part "webhook" }}{{ $mounts = prepend $mounts (dict "name" "certs" "mountPath" "/certs" "readOnly" true) }}{{ end -}}
{{- if and (eq $part "certs") (eq $v.topology "sidecar") }}{{ $mounts = prepend $mounts (dict "name" "certs" "mountPath" "/certs") }}{{ end -}}
{{- if and (eq $part "webhook") $v.webhook.clientCAConfigMap }}{{ $mounts = append $mounts (dict "name" "usher-client-ca" "mountPath" "/client-ca" "readOnly" true) }}{{ end -}}
{{- if and (eq $part "webhook") (include "usher.mountsGateSecret" $root) }}{{ $mounts = append $mounts (dict "name" "usher-gate" "mountPath" "/gate" "readOnly" true) }}{{ end -}}
{{- with $mounts }}
volumeMounts:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
