{{/* Command-line arguments of each container. */}}

{{/* Renders a map as a YAML list of flags. A list repeats the flag, a boolean gives `--flag`
     or `--no-flag`, and null gives nothing. "$" is doubled so that Kubernetes does not expand
     $(NAME). */}}
{{- define "usher.flags" -}}
{{- range $flag, $value := . }}
{{- if kindIs "bool" $value }}
- --{{ ternary "" "no-" $value }}{{ $flag }}
{{- else if not (kindIs "invalid" $value) }}
{{- range ternary $value (list $value) (kindIs "slice" $value) }}
- {{ printf "--%s=%s" $flag (ternary . (toJson .) (kindIs "string" .)) | replace "$" "$$" | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Flags that name all webhook configurations. */}}
{{- define "usher.configurationFlags" -}}
{{- include "usher.flags" (dict
  "validating" (include "usher.validatingNames" . | fromYamlArray)
  "mutating" (include "usher.mutatingNames" . | fromYamlArray)
) -}}
{{- end -}}

{{- define "usher.logFlags" -}}
{{- include "usher.flags" (dict "log-format" .Values.log.format "log-level" .Values.log.level) -}}
{{- end -}}

{{/* The table of allowed responders, as a YAML list of NAME=MIN-MAX. Null removes an entry. */}}
{{- define "usher.allowedResponders" -}}
{{- range $key, $range := .Values.webhook.allowedResponders }}
{{- if $range }}
{{- $ends := split "-" $range }}
{{- if or (gt (atoi $ends._0) (atoi $ends._1)) (gt (atoi $ends._1) 100000) }}
{{- fail (printf "webhook.allowedResponders: the range %s of %s must go from the lowest priority to the highest, which is at most 100000" $range $key) }}
{{- end }}
- {{ printf "%s=%s" $key $range | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The flags that decide the webhook's denials and warnings, as a JSON map. They are published
     in usher.admissionSettingsFile, so none may be a secret. */}}
{{- define "usher.admissionSettings" -}}
{{- $v := .Values -}}
{{- $controllers := default list $v.webhook.controllers -}}
{{- if $v.controller.enabled }}{{ $controllers = prepend $controllers (include "usher.controllerUser" .) }}{{ end -}}
{{- toJson (dict
  "mode" $v.mode
  "gate" (include "usher.gate" .)
  "gate-exclude-namespace" (include "usher.excludedNamespaces" . | fromYamlArray)
  "wait-limit" $v.controller.waitLimit
  "wait-probes" $v.controller.waitProbes
  "surge" (and $v.controller.enabled $v.surge.enabled)
  "pod-policies" (not (empty (include "usher.registersResponders" .)))
  "response-budget" $v.webhook.responseBudget
  "allowed-responders" (include "usher.allowedResponders" . | fromYamlArray)
  "enforce" (include "usher.enforced" . | fromYamlArray)
  "enforce-in" (include "usher.enforcedIn" . | fromYamlArray)
  "mutations" $v.webhook.mutations
  "controllers" $controllers
  "break-glass" (default list $v.webhook.breakGlass)
) -}}
{{- end -}}

{{/* Those flags as a file for `--config`, with what webhook.extraArgs adds or overrides. */}}
{{- define "usher.admissionSettingsFile" -}}
{{- $settings := include "usher.admissionSettings" . | fromJson -}}
{{- range .Values.webhook.extraArgs -}}
{{- $argument := splitn "=" 2 . -}}
{{- $flag := $argument._0 | trimPrefix "--" | trimPrefix "no-" -}}
{{- $value := default (not (hasPrefix "--no-" .)) $argument._1 -}}
{{- if kindIs "slice" (get $settings $flag) -}}
{{- $_ := set $settings $flag (append (get $settings $flag) $value) -}}
{{- else if or (hasKey $settings $flag) (eq $flag "audit-only") -}}
{{- $_ := set $settings $flag $value -}}
{{- end -}}
{{- end -}}
{{ toYaml $settings }}
{{ end -}}

{{- define "usher.webhookArguments" -}}
{{- $v := .Values -}}
{{- $gateSecretFile := "" -}}
{{- if include "usher.mountsGateSecret" . -}}
{{- $gateSecretFile = "/gate/secret" -}}
{{- else if include "usher.agentHasGateSecret" . -}}
{{- $gateSecretFile = "/certs/gate-secret" -}}
{{- end -}}
- serve
{{- include "usher.flags" (dict
  "tls-cert" "/certs/tls.crt"
  "tls-key" "/certs/tls.key"
  "tls-min-version" $v.webhook.tlsMinVersion
  "client-ca" (ternary nil "/client-ca/ca.crt" (empty $v.webhook.clientCAConfigMap))
  "port" $v.webhook.port
  "health-port" $v.webhook.healthPort
  "gate-mutating" true
  "gate-secret-file" (or $gateSecretFile nil)
  "gate-slots" $v.controller.enabled
  "reclaim-taint" (default (list "") $v.controller.reclaimTaints)
  "lease" (printf "%s/%s-controller" .Release.Namespace (include "usher.fullname" .))
  "concurrency" $v.webhook.concurrency
  "drain-seconds" $v.webhook.drainSeconds
) }}
{{- include "usher.flags" (include "usher.admissionSettings" . | fromJson) }}
{{- include "usher.logFlags" . }}
{{- end -}}

{{- define "usher.controllerArguments" -}}
{{- $v := .Values.controller -}}
- controller
{{- include "usher.flags" (dict
  "mode" .Values.mode
  "lease-namespace" .Release.Namespace
  "lease-name" (printf "%s-controller" (include "usher.fullname" .))
  "health-port" $v.healthPort
  "chart-fullname" (ternary (include "usher.fullname" .) nil .Values.rbac.create)
  "concurrency" $v.concurrency
  "evictor" $v.evictor
  "stand-down" $v.standDown
  "events" $v.events
  "damping" $v.damping
  "eviction-deadline" $v.evictionDeadline
  "request-ttl" $v.requestTTL
  "orphan-ttl" $v.orphanTTL
  "gate-patience" $v.gatePatience
  "gate" (include "usher.gate" .)
  "gate-exclude-namespace" (include "usher.excludedNamespaces" . | fromYamlArray)
  "gate-namespace-selector" (or .Values.registration.gate.namespaceSelector nil)
  "cover-namespaces" .Values.registration.gate.coverNamespaces
  "wait-limit" $v.waitLimit
  "wait-probes" $v.waitProbes
  "annotate-held-nodes" (or $v.annotateHeldNodes nil)
  "reclaim-taint" (default (list "") $v.reclaimTaints)
  "pod-policies" (not (empty (include "usher.registersResponders" .)))
) }}
{{- with $v.nodeHealth }}
{{- if .enabled }}
{{- include "usher.flags" (dict
  "node-health" true
  "node-health-dry-run" (ternary true nil .dryRun)
  "node-health-requester" .requester
  "node-health-lead" .lead
  "node-health-deadline" .deadline
  "node-eviction-rate" .evictionRate
  "secondary-node-eviction-rate" .secondaryEvictionRate
  "unhealthy-zone-threshold" .unhealthyZoneThreshold
  "large-cluster-size-threshold" .largeClusterSizeThreshold
) }}
{{- end }}
{{- end }}
{{- with .Values.surge }}
{{- if .enabled }}
{{- include "usher.flags" (dict
  "surge" true
  "surge-pods" (include "usher.surgePods" $)
  "surge-timeout" .timeout
  "surge-autoscalers" .autoscalers
  "surge-release-replicas" (or .releaseReplicas nil)
) }}
{{- end }}
{{- end }}
{{- include "usher.logFlags" . }}
{{- end -}}

{{/* As a sidecar, the agent writes the key pair to a shared volume and checks that the webhook
     serves it. */}}
{{- define "usher.certsArguments" -}}
{{- $v := .Values.certificates -}}
{{- $isSidecar := eq .Values.topology "sidecar" -}}
- certs
- agent
{{- include "usher.flags" (dict
  "secret" (printf "%s/%s" .Release.Namespace (include "usher.secretName" .))
  "service" (printf "%s/%s" .Release.Namespace (include "usher.fullname" .))
  "cluster-domain" $v.clusterDomain
  "name" (include "usher.extraNames" . | fromYamlArray)
  "dir" (ternary "/certs" nil $isSidecar)
  "served" (ternary (printf "localhost:%d" (int .Values.webhook.port)) nil $isSidecar)
  "ca-life" $v.own.caLife
  "leaf-life" $v.own.leafLife
  "wait" $v.own.wait
  "health-port" $v.own.healthPort
) }}
{{- include "usher.configurationFlags" . }}
{{- include "usher.logFlags" . }}
{{- end -}}
