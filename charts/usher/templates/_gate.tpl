{{/* The webhooks on pods/eviction, as a YAML list.

     /gate and /gate/SECRET give the same answer, but only the second starts responders. Normally
     one webhook calls /gate/SECRET. In two cases it calls /gate, and a second one has the secret:
     - With failurePolicy Fail, API servers show the URL to clients in error messages.
     - Pods of version 0.1 answer 404 on /gate/SECRET, so evictions would pass during the upgrade. */}}
{{- define "usher.gateWebhooks" -}}
{{- if ne .Values.gate "off" -}}
{{- $gate := .Values.registration.gate -}}
{{- $policy := include "usher.failurePolicy" (list . $gate.failurePolicy) -}}
{{- $path := list "/gate" $gate.secret | compact | join "/" -}}
{{- if and $gate.secret (or (eq $policy "Fail") .Values._resolved.podsLackGateSecret) }}
- {suffix: -gate, name: gate.usher.dev, path: /gate, failurePolicy: {{ $policy }}}
- {suffix: -gate-start, name: start.gate.usher.dev, path: {{ $path }}, failurePolicy: Ignore}
{{- else }}
- {suffix: -gate, name: gate.usher.dev, path: {{ $path }}, failurePolicy: {{ $policy }}}
{{- end }}
{{- with include "usher.failClosedBy" . }}
- {suffix: -gate-closed, name: closed.gate.usher.dev, path: /gate, failurePolicy: Fail, failClosedBy: {{ . }}}
{{- end }}
{{- end -}}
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
