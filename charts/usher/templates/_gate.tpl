{{/* The webhooks on pods/eviction, as a YAML list.

     The mutating webhook does the work. It has the secret, and labels the calls that it admits.
     The validating webhooks call the read-only /gate, because API servers show clients the URL of
     a webhook that fails closed. One that fails open only gets calls without the label: a second
     try after a failed call, and the only gate until an upgrade's new caBundle is written. */}}
{{- define "usher.gateWebhooks" -}}
{{- if ne .Values.gate "off" -}}
{{- $gate := .Values.registration.gate -}}
{{- $path := ternary "" (printf "/gate/%s" (default "open" $gate.secret)) (not (empty (include "usher.agentHasGateSecret" .))) -}}
- {kind: Mutating, suffix: -gate, name: start.gate.usher.dev, path: {{ quote $path }}, failurePolicy: Ignore}
- {kind: Validating, suffix: -gate, name: gate.usher.dev, path: /gate, failurePolicy: {{ include "usher.failurePolicy" (list . $gate.failurePolicy) }}}
{{- with include "usher.failClosedBy" . }}
- {kind: Validating, suffix: -gate-closed, name: closed.gate.usher.dev, path: /gate, failurePolicy: Fail, failClosedBy: {{ . }}}
{{- end }}
{{- end -}}
{{- end -}}

{{/* Not empty if the certificate agent can generate the gate secret and write the webhook's path.
     It cannot do so for webhook.url, where the path is part of a field that the chart sets. */}}
{{- define "usher.agentCanHaveGateSecret" -}}
{{- $v := .Values -}}
{{- if and (ne $v.gate "off") (eq $v.certificates.source "own") (not $v.webhook.url) }}true{{ end -}}
{{- end -}}

{{/* Not empty if it does so. */}}
{{- define "usher.agentHasGateSecret" -}}
{{- if not .Values.registration.gate.secret }}{{ include "usher.agentCanHaveGateSecret" . }}{{ end -}}
{{- end -}}

{{/* Not empty if extraEnv has the variable USHER_GATE_SECRET, which then replaces the chart's. */}}
{{- define "usher.userSetsGateVariable" -}}
{{- range .Values.extraEnv }}{{ if eq .name "USHER_GATE_SECRET" }}true{{ end }}{{ end -}}
{{- end -}}

{{/* Not empty if the chart's gate secret is mounted, for the case that the user's variable is empty. */}}
{{- define "usher.mountsGateSecret" -}}
{{- if .Values.registration.gate.secret }}{{ include "usher.userSetsGateVariable" . }}{{ end -}}
{{- end -}}

{{/* The file in which the webhook finds the gate secret, if there is one. */}}
{{- define "usher.gateSecretFile" -}}
{{- if include "usher.mountsGateSecret" . -}}
/gate/secret
{{- else if include "usher.agentHasGateSecret" . -}}
/certs/gate-secret
{{- end -}}
{{- end -}}

{{/* The volume with the chart's gate secret. It is optional, because another installer that takes
     over may delete the Secret, and its apply does not remove the volume. */}}
{{- define "usher.gateSecretVolume" -}}
name: usher-gate
secret:
  secretName: {{ include "usher.fullname" . }}-gate
  optional: true
{{- end -}}

{{/* The webhook's variable USHER_GATE_SECRET, as a YAML list. An apply does not remove a variable
     that another installer has set. So a chart without a secret renders it too, and unsets it with
     an optional key that does not exist. */}}
{{- define "usher.gateSecretEnv" -}}
{{- $hasSecret := not (empty .Values.registration.gate.secret) -}}
{{- if not (include "usher.userSetsGateVariable" .) -}}
- name: USHER_GATE_SECRET
  valueFrom:
    secretKeyRef:
      name: {{ include "usher.fullname" . }}-gate
      key: {{ ternary "secret" "unset" $hasSecret }}
      optional: {{ not $hasSecret }}
{{- end -}}
{{- end -}}

{{/* Selects the eviction calls that the gate has not admitted. */}}
{{- define "usher.notAdmitted" -}}
matchExpressions:
  - {key: usher.dev/admitted, operator: DoesNotExist}
{{- end -}}

{{/* How the evictions that fail closed are selected: by "pod", by "namespace", or not at all. */}}
{{- define "usher.failClosedBy" -}}
{{- if and .Values.registration.gate.failClosed (eq (include "usher.gate" .) "hold") -}}
{{- ternary "pod" "namespace" (semverCompare ">=1.36.0-0" .Capabilities.KubeVersion.Version) -}}
{{- end -}}
{{- end -}}

{{/* Skips break-glass groups, so that they can evict pods while Usher is unavailable. */}}
{{- define "usher.notByBreakGlass" -}}
{{- with .Values.webhook.breakGlass }}
- name: not-by-break-glass
  expression: {{ printf "!request.userInfo.?groups.orValue([]).exists(group, group in %s)" (toJson .) | quote }}
{{- end }}
{{- end -}}

{{/* The user's matchConditions for the gate, and the named templates' conditions, as a YAML list.
     Takes (list root template...). */}}
{{- define "usher.gateConditions" -}}
{{- $root := first . -}}
{{- $conditions := default list $root.Values.registration.gate.matchConditions -}}
{{- range rest . }}{{ $conditions = concat $conditions (include . $root | fromYamlArray) }}{{ end -}}
{{- range $conditions }}
- name: {{ .name | quote }}
  expression: {{ .expression | quote }}
{{- end }}
{{- end -}}
