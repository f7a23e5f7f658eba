{{/* Probes. Common admission policies require a readiness and a liveness probe of every container,
     so a container that must not depend on them gets probes that cannot fail. */}}

{{/* A threshold or a delay that no pod reaches: the largest int32. */}}
{{- define "usher.never" -}}2147483647{{- end -}}

{{/* An HTTP probe. Takes (list path port timings...); later timings override earlier ones. */}}
{{- define "usher.probe" -}}
{{- include "usher.merged" (append (slice . 2) (dict "httpGet" (dict "path" (index . 0) "port" (index . 1)))) -}}
{{- end -}}

{{/* The probes of a component's container. Takes (list root part portName). */}}
{{- define "usher.probes" -}}
{{- $v := (first .).Values -}}
{{- $part := index . 1 -}}
{{- $port := last . -}}
{{- $probes := dict
  "startup" (list "/livez" $port $v.probes.startup)
  "readiness" (list (ternary "/readyz" "/livez" (eq $part "webhook")) $port $v.probes.readiness)
  "liveness" (list "/livez" $port $v.probes.liveness)
-}}
{{- if eq $part "certs" -}}
{{- /* The agent is ready once the key pair exists. If the Secret and all webhook pods were lost,
     that takes a little over --wait, and a restart would reset the wait. */ -}}
{{- $waiting := divf (include "usher.seconds" $v.certificates.own.wait | float64) (dig "periodSeconds" 10 (default dict $v.probes.startup)) | ceil | int -}}
{{- $_ := set $probes "startup" (list "/readyz" $port $v.probes.startup (dict "failureThreshold" (add 30 $waiting))) -}}
{{- end -}}
{{- $isBeside := include "usher.isBeside" (initial .) -}}
{{- if and $isBeside (eq $part "certs") -}}
{{- $probes = pick $probes "startup" -}}
{{- else if $isBeside -}}
{{- /* A container is unready until its readiness probe has passed once, and the controller may
     never start. So that probe asks the webhook. A failed liveness probe only causes an Event. */ -}}
{{- $tolerant := dict "failureThreshold" (include "usher.never" . | int) -}}
{{- $probes = dict
  "readiness" (list "/livez" (int $v.webhook.healthPort) $v.probes.readiness $tolerant)
  "liveness" (append $probes.liveness $tolerant)
-}}
{{- end -}}
{{- range $kind, $arguments := $probes }}
{{ $kind }}Probe:
  {{- include "usher.probe" $arguments | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The probes of a container that runs once. It listens on no port, and its pod has a deadline. */}}
{{- define "usher.jobProbes" -}}
# These probes never start. They exist for admission policies that require them.
{{- range list "readiness" "liveness" }}
{{ . }}Probe:
  tcpSocket: {port: 1}
  initialDelaySeconds: {{ include "usher.never" . }}
{{- end }}
{{- end -}}
