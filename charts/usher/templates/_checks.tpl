{{/* Values that contradict each other, one message per line, each with its fix. */}}
{{- define "usher.contradictions" -}}
{{- $v := .Values -}}
{{- $isSidecar := eq $v.topology "sidecar" }}
{{- if not (or $v.image.registry $v.global.imageRegistry (contains "/" $v.image.repository) (eq $v.image.pullPolicy "Never")) }}
image.registry is empty, and the image {{ include "usher.image" . }} is not published. Name the registry that you have pushed it to, or set image.pullPolicy to "Never" if it is already on the nodes.
{{- end }}
{{- if not (regexMatch "^[A-Za-z0-9]([-_A-Za-z0-9]*[A-Za-z0-9])?$" .Chart.Name) }}
The chart's alias {{ .Chart.Name | quote }} cannot be the value of a label. Start and end it with a letter or a digit.
{{- else if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" (include "usher.fullname" .)) }}
The names of the release and the chart give {{ include "usher.fullname" . | quote }}, which is not a valid name for a Service. Set nameOverride or fullnameOverride.
{{- end }}
{{- if and $v.podDisruptionBudget.enabled (has (toString $v.podDisruptionBudget.maxUnavailable) (list "0" "0%")) }}
podDisruptionBudget.maxUnavailable is 0, which blocks drains of nodes that run Usher. Set it to 1 or more.
{{- end }}
{{- if and (eq $v.certificates.source "secret") (not $v.certificates.existingSecret.name) }}
certificates.source is "secret", but there is no certificates.existingSecret.name. Name a Secret of type kubernetes.io/tls in the namespace {{ .Release.Namespace }}.
{{- end }}
{{- if and (ne $v.certificates.source "secret") $v.certificates.existingSecret.name }}
certificates.existingSecret.name is set, but certificates.source is {{ $v.certificates.source | quote }}. Set the source to "secret", or the name to "".
{{- end }}
{{- if and (ne $v.certificates.source "cert-manager") $v.certificates.certManager.issuerRef }}
certificates.certManager.issuerRef is set, but certificates.source is {{ $v.certificates.source | quote }}. Set the source to "cert-manager", or issuerRef to {}.
{{- end }}
{{- $isGateAuthenticated := or $v.registration.gate.secret (include "usher.agentHasGateSecret" .) $v.webhook.clientCAConfigMap }}
{{- if and (ne $v.gate "off") (not $isGateAuthenticated) }}
registration.gate.secret is empty, so any client could start responders and read other tenants' messages. Without a cluster, the chart can generate none for webhook.url or for a certificates.source other than "own". Set it to 32 to 128 random lowercase letters and digits, such as the output of `openssl rand -hex 20`.
{{- end }}
{{- if and (not $v.serviceAccount.create) (not $v.serviceAccount.name) }}
serviceAccount.create is false, but there is no serviceAccount.name. Set a name: otherwise the "default" ServiceAccount would bypass the guards.
{{- end }}
{{- if le (float64 $v.terminationGracePeriodSeconds) (include "usher.seconds" $v.webhook.drainSeconds | float64) }}
terminationGracePeriodSeconds is {{ int $v.terminationGracePeriodSeconds }}, so pods would be killed while still serving. Set it at least 10 above webhook.drainSeconds ({{ $v.webhook.drainSeconds }}).
{{- end }}
{{- /* The schema cannot limit a duration that is a string. */}}
{{- range list
  (dict "name" "surge.timeout" "value" $v.surge.timeout "min" "1s" "max" "15m")
  (dict "name" "webhook.drainSeconds" "value" $v.webhook.drainSeconds "min" "0s" "max" "10m")
  (dict "name" "controller.waitLimit" "value" $v.controller.waitLimit "min" "0s" "max" "365d")
}}
{{- $seconds := include "usher.seconds" .value | float64 }}
{{- if or (lt $seconds (include "usher.seconds" .min | float64)) (gt $seconds (include "usher.seconds" .max | float64)) }}
{{ .name }} is {{ .value }}. It must be between {{ .min }} and {{ .max }}.
{{- end }}
{{- end }}
{{- $patience := include "usher.seconds" $v.controller.gatePatience | float64 }}
{{- if and (gt $patience 0.0) (lt $patience 60.0) }}
controller.gatePatience is {{ $v.controller.gatePatience }}. It must be 0 or at least 1m.
{{- end }}
{{- if and $v.controller.waitProbes (not $v.controller.enabled) }}
controller.waitProbes is true, but controller.enabled is false. The controller sends the probes: enable both or neither.
{{- end }}
{{- if and $v.controller.annotateHeldNodes (not $v.controller.enabled) }}
controller.annotateHeldNodes is true, but controller.enabled is false. The controller annotates the nodes: enable both or neither.
{{- end }}
{{- $ports := list (int $v.webhook.port) }}
{{- range include "usher.healthPorts" . | fromYamlArray }}{{ $ports = append $ports (int .port) }}{{ end }}
{{- if ne (len $ports) (len (uniq $ports)) }}
webhook.port, webhook.healthPort, controller.healthPort and certificates.own.healthPort must differ: the containers of a pod share its ports.
{{- end }}
{{- if and $v.hostNetwork (has 10250 $ports) }}
hostNetwork is true, and 10250 is the kubelet's port on every node. Choose another port.
{{- end }}
{{- if and $isSidecar $v.autoscaling.enabled }}
autoscaling.enabled would add a controller, which caches all pods, with every webhook replica. Set topology to "separate".
{{- end }}
{{- if and $v.autoscaling.enabled (lt (int $v.autoscaling.maxReplicas) (int $v.replicas)) }}
autoscaling.maxReplicas is {{ int $v.autoscaling.maxReplicas }}. It must be at least replicas ({{ int $v.replicas }}).
{{- end }}
{{- if and $v.certificates.existingSecret.caBundle (ne $v.certificates.source "secret") }}
certificates.existingSecret.caBundle is set, but certificates.source is {{ $v.certificates.source | quote }}, which writes caBundle itself. Set the source to "secret", or caBundle to "".
{{- end }}
{{- if and $v.controller.nodeHealth.enabled (not $v.controller.enabled) }}
controller.nodeHealth.enabled is true, but controller.enabled is false. Node health runs in the controller: enable both or neither.
{{- end }}
{{- if and $v.controller.nodeHealth.dryRun (not $v.controller.nodeHealth.enabled) }}
controller.nodeHealth.dryRun requires controller.nodeHealth.enabled. Set both to true.
{{- end }}
{{- if and $v.surge.enabled (not $v.controller.enabled) }}
surge.enabled is true, but controller.enabled is false. Surge runs in the controller: enable both or neither.
{{- end }}
{{- if and $v.surge.enabled (include "usher.surgePods" .) (not (include "usher.registersResponders" .)) }}
surge.pods is {{ $v.surge.pods | quote }}, but policies are disabled. Set registration.pods.policies to true and keep "register-responders" in webhook.mutations. Or set surge.pods to "" and declare surge.usher.dev/replace on the pods.
{{- end }}
{{- if and $v.metrics.serviceMonitor.enabled (not $v.metrics.service) }}
metrics.serviceMonitor.enabled requires the metrics Service. Set metrics.service to true.
{{- end }}
{{- if and $v.registration.pods.policies (not $v.registration.pods.enabled) }}
registration.pods.policies is true, but registration.pods.enabled is false, so added responders would not be validated. Set both to true.
{{- end }}
{{- if and $v.registration.pods.enabled (eq $v.registration.pods.failurePolicy "Fail") (lt (int $v.replicas) 2) }}
registration.pods.failurePolicy is "Fail" with {{ int $v.replicas }} replica: while it is down, {{ ternary "no pod of the cluster" "no pod that declares responders" $v.registration.pods.policies }} could be created. Set replicas to 2 or more, or the policy to "Ignore".
{{- end }}
{{- end -}}
