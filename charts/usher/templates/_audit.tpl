{{/* How `audit` overrides other values. */}}

{{/* How each guard is enforced, as a YAML list of GUARD=MODE. */}}
{{- define "usher.enforced" -}}
{{- range $guard, $mode := .Values.enforce }}
- {{ $guard }}={{ ternary "audit" $mode (and $.Values.audit (ne $mode "off")) }}
{{- end }}
{{- end -}}

{{/* The gate's mode. Audit mode turns "hold" into "warn". */}}
{{- define "usher.gate" -}}
{{- ternary "warn" .Values.gate (and .Values.audit (eq .Values.gate "hold")) -}}
{{- end -}}

{{/* The given failurePolicy, or Ignore in audit mode. Takes (list root policy). */}}
{{- define "usher.failurePolicy" -}}
{{- ternary "Ignore" (last .) (first .).Values.audit -}}
{{- end -}}
