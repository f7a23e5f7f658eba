{{/* The webhooks on pods/eviction, as a YAML list.

     The mutating webhooks do the work. They have the secret, and label the calls that they admit.
     The second repeats a failed call before the admission policy for held pods can deny it.
     The validating webhooks call the read-only /gate, because API servers show clients the URL of
     a webhook that fails closed. One that fails open is the last try, and the only gate until an
     upgrade's new caBundle is written. */}}
{{- define "usher.gateWebhooks" -}}
{{- if ne .Values.gate "off" -}}
{{- $gate := .Values.registration.gate -}}
{{- $path := ternary "" (printf "/gate/%s" (default "open" $gate.secret)) (not (empty (include "usher.agentHasGateSecret" .))) -}}
{{- $policy := ternary "Fail" (include "usher.failurePolicy" (list . $gate.failurePolicy)) .Values._reroutesOpenGate -}}
{{- $timeouts := include "usher.gateTimeouts" (list (int $gate.timeoutSeconds) $policy) | fromYaml -}}
- kind: Mutating
  suffix: -gate
  name: start.gate.usher.dev
  path: {{ quote $path }}
  failurePolicy: Ignore
- kind: Mutating
  suffix: -gate-retry
  name: retry.gate.usher.dev
  path: {{ quote $path }}
  failurePolicy: Ignore
  timeoutSeconds: {{ $timeouts.retry }}
  skipsAdmitted: true
- kind: Validating
  suffix: -gate
  name: gate.usher.dev
  path: /gate
  failurePolicy: {{ $policy }}
  timeoutSeconds: {{ $timeouts.last }}
  {{- /* Clients can set the label themselves, so a webhook that fails closed does not trust it. */}}
  skipsAdmitted: {{ eq $policy "Ignore" }}
{{- /* Helm creates this one before it changes the next, so a cluster upgrade leaves no gap. */}}
{{- if eq (include "usher.failClosedBy" .) "pod" }}
- kind: Validating
  suffix: -gate-closed-namespaces
  name: namespaces.closed.gate.usher.dev
  path: /gate
  failurePolicy: Fail
  failClosedBy: namespace
{{- end }}
{{- with include "usher.failClosedBy" . }}
- kind: Validating
  suffix: -gate-closed
  name: closed.gate.usher.dev
  path: /gate
  failurePolicy: Fail
  failClosedBy: {{ . }}
{{- end }}
{{- end -}}
{{- end -}}

{{/* The timeouts of the second and the last try. Takes (list timeoutSeconds failurePolicy).

     API servers end an eviction after 34 seconds, and one that fails open must pass before that.
     So the two tries share one timeout. A last try that fails closed gets every call, and needs the
     whole timeout. Its exempt users wait only for the first two tries. */}}
{{- define "usher.gateTimeouts" -}}
{{- $whole := first . -}}
{{- $half := div (add1 $whole) 2 -}}
{{- if eq (last .) "Fail" -}}
{retry: {{ min $half (sub 32 $whole) }}, last: {{ $whole }}}
{{- else -}}
{retry: {{ $half }}, last: {{ max 1 (sub $whole $half) }}}
{{- end -}}
{{- end -}}

{{/* The values that decide where API servers call the gate, and which CA they need, as a digest.
     When one changes, the registration and the running pods disagree until the rollout ends. */}}
{{- define "usher.gateRoute" -}}
{{- $v := .Values -}}
{{- list
  (include "usher.fullname" .)
  (default (toString (int $v.service.port)) $v.webhook.url)
  $v.certificates.source
  (include "usher.secretName" .)
  | toJson | sha256sum -}}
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

{{/* How closed.gate.usher.dev selects evictions: by "pod", by "namespace", or not at all. */}}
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
