{{/* How `audit` overrides other values. */}}

{{/* The given mode of a guard, or at most "audit" in audit mode. Takes `root` and `mode`. */}}
{{- define "usher.guardMode" -}}
{{- ternary "audit" .mode (and .root.Values.audit (ne .mode "off")) -}}
{{- end -}}

{{/* How each guard is enforced, as a YAML list of GUARD=MODE. */}}
{{- define "usher.enforced" -}}
{{- range $guard, $mode := .Values.enforce }}
- {{ $guard }}={{ include "usher.guardMode" (dict "root" $ "mode" $mode) }}
{{- end }}
{{- end -}}

{{/* The modes of single namespaces, as a YAML list of NAMESPACE/GUARD=MODE. */}}
{{- define "usher.enforcedIn" -}}
{{- range $namespace, $modes := .Values.enforceIn }}
{{- range $guard, $mode := $modes }}
{{- if $mode }}
- {{ $namespace }}/{{ $guard }}={{ include "usher.guardMode" (dict "root" $ "mode" $mode) }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The gate's mode. Audit mode turns "hold" into "warn". */}}
{{- define "usher.gate" -}}
{{- ternary "warn" .Values.gate (and .Values.audit (eq .Values.gate "hold")) -}}
{{- end -}}

{{/* The given failurePolicy, or Ignore in audit mode. Takes `root` and `policy`. */}}
{{- define "usher.failurePolicy" -}}
{{- ternary "Ignore" .policy .root.Values.audit -}}
{{- end -}}
