{{/* Completes .Values in place, once per render. Every template includes this first. */}}
{{- define "usher.resolveValues" -}}
{{- if not (hasKey .Values "_resolved") -}}
{{- include "usher.fillDefaults" . -}}
{{- include "usher.mapOldValues" . -}}
{{- $_ := set .Values.registration.gate "secret" (include "usher.gateSecret" .) -}}
{{- $_ = set .Values "_reroutesOpenGate" (not (empty (include "usher.reroutesOpenGate" .))) -}}
{{- $_ = set .Values "_resolved" true -}}
{{- end -}}
{{- end -}}

{{/* `helm upgrade --reuse-values` replaces values.yaml with the installed chart's, so newer values
     are missing. `make chart` lists their defaults in files/defaults.json. */}}
{{- define "usher.fillDefaults" -}}
{{- /* Users may remove these with null. Only values that predate `topology` lack them otherwise. */ -}}
{{- $removable := list "probes.startup" "probes.readiness" "probes.liveness" "reports.resources" -}}
{{- if not (hasKey .Values "topology") }}{{ $removable = list }}{{ end -}}
{{- range .Files.Get "files/defaults.json" | fromJsonArray -}}
{{- $keys := splitList "." .path -}}
{{- $parent := $.Values -}}
{{- range initial $keys -}}
{{- if not (get $parent .) }}{{ $_ := set $parent . dict }}{{ end -}}
{{- $parent = get $parent . -}}
{{- end -}}
{{- if and (kindIs "invalid" (index $parent (last $keys))) (not (has .path $removable)) -}}
{{- $_ := set $parent (last $keys) .default -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Keeps the meaning of values from earlier releases. */}}
{{- define "usher.mapOldValues" -}}
{{- $pods := .Values.registration.pods -}}
{{- if kindIs "invalid" $pods.policies }}{{ $_ := set $pods "policies" (default false $pods.enabled) }}{{ end -}}
{{- if kindIs "invalid" $pods.enabled }}{{ $_ := set $pods "enabled" true }}{{ end -}}
{{- $monitor := .Values.metrics.serviceMonitor -}}
{{- with $monitor.interval -}}
{{- $_ := set $monitor "endpoint" (mergeOverwrite (dict "interval" .) $monitor.endpoint) -}}
{{- end -}}
{{- end -}}
