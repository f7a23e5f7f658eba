{{/* Probes. Common admission policies require a readiness and a liveness probe of every container,
     so a container that must not depend on them gets probes that cannot fail. */}}

{{/* A threshold or a delay that no pod reaches: the largest int32. */}}
{{- define "usher.never" -}}2147483647{{- end -}}

{{/* An HTTP probe. Takes `path`, `port`, `timings` and, to override theirs, `failureThreshold`. */}}
{{- define "usher.probe" -}}
{{- include "usher.merged" (list .timings (pick . "failureThreshold") (dict "httpGet" (dict "path" .path "port" .port))) -}}
{{- end -}}

{{/* The probes of a component's container. Takes `root`, `part`, `port` and `isSidecar`. */}}
{{- define "usher.probes" -}}
{{- $v := .root.Values -}}
{{- if not .isSidecar }}
livenessProbe:
  {{- include "usher.probe" (dict "path" "/livez" "port" .port "timings" $v.probes.liveness) | nindent 2 }}
readinessProbe:
  {{- include "usher.probe" (dict "path" (ternary "/readyz" "/livez" (eq .part "webhook")) "port" .port "timings" $v.probes.readiness) | nindent 2 }}
{{- else if eq .part "controller" }}
{{- /* A container is unready until its readiness probe has passed once, and the controller may
     never start. So that probe asks the webhook. A failed liveness probe only causes an Event. */}}
{{- $never := include "usher.never" . | int }}
livenessProbe:
  {{- include "usher.probe" (dict "path" "/livez" "port" .port "timings" $v.probes.liveness "failureThreshold" $never) | nindent 2 }}
readinessProbe:
  {{- include "usher.probe" (dict "path" "/livez" "port" (int $v.webhook.healthPort) "timings" $v.probes.readiness "failureThreshold" $never) | nindent 2 }}
{{- end }}
{{- if eq .part "certs" }}
{{- /* The agent is ready once the key pair exists. If the Secret and all webhook pods were lost,
     that takes a little over --wait, and a restart would reset the wait. */}}
{{- $waiting := divf (include "usher.seconds" $v.certificates.own.wait | float64) (dig "periodSeconds" 10 (default dict $v.probes.startup)) | ceil | int }}
startupProbe:
  {{- include "usher.probe" (dict "path" "/readyz" "port" .port "timings" $v.probes.startup "failureThreshold" (add 30 $waiting)) | nindent 2 }}
{{- else if not .isSidecar }}
startupProbe:
  {{- include "usher.probe" (dict "path" "/livez" "port" .port "timings" $v.probes.startup) | nindent 2 }}
{{- end }}
{{- end -}}
