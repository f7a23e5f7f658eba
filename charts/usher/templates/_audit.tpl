{{/* How `audit` overrides other values. */}}

{{/* The given mode of a guard, or at most "audit" in audit mode. Takes (list root mode). */}}
{{- define "usher.guardMode" -}}
{{- ternary "audit" (last .) (and (first .).Values.audit (ne (last .) "off")) -}}
{{- end -}}

{{/* How each guard is enforced, as a YAML list of GUARD=MODE. */}}
{{- define "usher.enforced" -}}
{{- range $guard, $mode := .Values.enforce }}
- {{ $guard }}={{ include "usher.guardMode" (list $ $mode) }}
{{- end }}
{{- end -}}

{{/* The modes of single namespaces, as a YAML list of NAMESPACE/GUARD=MODE. */}}
{{- define "usher.enforcedIn" -}}
{{- range $namespace, $modes := .Values.enforceIn }}
{{- range $guard, $mode := $modes }}
{{- if $mode }}
- {{ $namespace }}/{{ $guard }}={{ include "usher.guardMode" (list $ $mode) }}
{{- end }}
{{- end }}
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
