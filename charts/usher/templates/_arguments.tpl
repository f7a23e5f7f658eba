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

{{/* A pattern for the key of a label, with an optional domain. The templates check keys, because
     Helm's error for the schema's propertyNames does not say which grant has the key. */}}
{{- define "usher.labelKeyPattern" -}}
^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
{{- end -}}

{{/* A table of responders as a JSON map, without the entries that null removes. Takes the `table`
     and its `path` in the values. */}}
{{- define "usher.responderTable" -}}
{{- $table := dict -}}
{{- range $key, $range := .table -}}
{{- if $range -}}
{{- $isName := and (contains "/" $key) (regexMatch (include "usher.labelKeyPattern" $) (regexReplaceAll `/\*$` $key "/any")) -}}
{{- if not (or $isName (eq $key "*")) -}}
{{- fail (printf "%s: the key %q must be a responder's name, DOMAIN/* or *" $.path $key) -}}
{{- end -}}
{{- $ends := split "-" $range -}}
{{- if or (gt (atoi $ends._0) (atoi $ends._1)) (gt (atoi $ends._1) 100000) -}}
{{- fail (printf "%s: the range %s of %s must go from the lowest priority to the highest, which is at most 100000" $.path $range $key) -}}
{{- end -}}
{{- $_ := set $table $key $range -}}
{{- end -}}
{{- end -}}
{{- toJson $table -}}
{{- end -}}

{{/* The table of allowed responders, as a YAML list of NAME=MIN-MAX. */}}
{{- define "usher.allowedResponders" -}}
{{- $table := dict "table" .Values.webhook.allowedResponders "path" "webhook.allowedResponders" }}
{{- range $key, $range := include "usher.responderTable" $table | fromJson }}
- {{ printf "%s=%s" $key $range | quote }}
{{- end }}
{{- end -}}

{{/* One grant as JSON, without the keys that null removes. Takes the `grant` and its `path` in the
     values. */}}
{{- define "usher.responderGrant" -}}
{{- $responders := include "usher.responderTable" (dict "table" .grant.responders "path" .path) | fromJson -}}
{{- if not $responders }}{{ fail (printf "%s: responders must have at least one entry" .path) }}{{ end -}}
{{- $grant := dict "namespaces" .grant.namespaces "responders" $responders -}}
{{- $labels := dict -}}
{{- range $key, $value := .grant.podLabels -}}
{{- if not (regexMatch (include "usher.labelKeyPattern" $) $key) -}}
{{- fail (printf "%s: %q in podLabels is not the key of a label" $.path $key) -}}
{{- end -}}
{{- if kindIs "string" $value }}{{ $_ := set $labels $key $value }}{{ end -}}
{{- end -}}
{{- if $labels }}{{ $_ := set $grant "podLabels" $labels }}{{ end -}}
{{- with .grant.until -}}
{{- $day := trunc 10 . -}}
{{- if ne $day (dateInZone "2006-01-02" (toDate "2006-01-02Z07" (print $day "Z")) "UTC") -}}
{{- fail (printf "%s: until has the date %s, which does not exist" $.path $day) -}}
{{- end -}}
{{- $_ := set $grant "until" . -}}
{{- end -}}
{{- toJson $grant -}}
{{- end -}}

{{/* The grants, as a YAML list of NAME=JSON. Null removes a grant. */}}
{{- define "usher.responderGrants" -}}
{{- range $name, $grant := .Values.webhook.responderGrants }}
{{- if $grant }}
{{- $path := printf "webhook.responderGrants.%s" $name }}
{{- $text := include "usher.responderGrant" (dict "grant" $grant "path" $path) }}
{{- /* Linux starts no program with an argument above 128 KiB. */}}
{{- if gt (len $text) (mul 127 1024) }}
{{- fail (printf "%s may not be larger than 127 KiB as JSON; split it" $path) }}
{{- end }}
- {{ printf "%s=%s" $name $text | quote }}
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
  "responder-grants" (include "usher.responderGrants" . | fromYamlArray)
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
{{- if not (get $settings "responder-grants") }}{{ $_ := unset $settings "responder-grants" }}{{ end -}}
{{- $file := toYaml $settings -}}
{{- /* All annotations of an object may have 256 KiB. */ -}}
{{- if gt (len $file) (mul 250 1024) -}}
{{- fail (printf "the admission settings have %d KiB, but their annotation may have at most 250 KiB; shorten webhook.responderGrants, webhook.allowedResponders or enforceIn" (div (len $file) 1024)) -}}
{{- end -}}
{{ $file }}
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
