{{/* Everything that the chart reads from the cluster. Without a cluster (`helm template`, Argo CD),
     lookups return nothing and the output depends on the values alone. */}}

{{/* The gate secret: the user's, the installed one, or a new one. None is generated without a
     cluster, because it would change on every render; see usher.agentHasGateSecret. Nor is one
     generated if the agent already manages it, because the agent then owns the webhook's path. */}}
{{- define "usher.gateSecret" -}}
{{- if .Values.registration.gate.secret -}}
{{- .Values.registration.gate.secret -}}
{{- else if lookup "v1" "Namespace" "" "kube-system" -}}
{{- $name := printf "%s-gate" (include "usher.fullname" .) -}}
{{- $configuration := lookup "admissionregistration.k8s.io/v1" "MutatingWebhookConfiguration" "" $name -}}
{{- $isLeftToAgent := eq (dig "metadata" "annotations" "usher.dev/inject-gate-secret" "" $configuration) "true" -}}
{{- if not (and $isLeftToAgent (include "usher.agentCanHaveGateSecret" .)) -}}
{{- $installed := lookup "v1" "Secret" .Release.Namespace $name -}}
{{- dig "data" "secret" "" $installed | b64dec | default (randAlphaNum 40 | lower) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if this upgrade changes usher.gateRoute, and the gate would fail open meanwhile. */}}
{{- define "usher.reroutesOpenGate" -}}
{{- if and (eq (include "usher.gate" .) "hold") (eq .Values.registration.gate.failurePolicy "Ignore") -}}
{{- $role := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "usher.dev:one-release-in-a-cluster" -}}
{{- $installed := dig "metadata" "annotations" "checksum/gate-route" "" $role -}}
{{- if and $installed (ne $installed (include "usher.gateRoute" .)) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Fails if Usher is installed under another release name, or in another namespace. Flux and
     --take-ownership skip Helm's own check. Every installer registers validate.usher.dev. */}}
{{- define "usher.refuseSecondRelease" -}}
{{- range $installed := (lookup "admissionregistration.k8s.io/v1" "ValidatingWebhookConfiguration" "" "").items -}}
{{- range $webhook := $installed.webhooks -}}
{{- if eq $webhook.name "validate.usher.dev" -}}
{{- $helmNamespace := dig "metadata" "annotations" "meta.helm.sh/release-namespace" "" $installed -}}
{{- $namespace := $helmNamespace | default (dig "clientConfig" "service" "namespace" $.Release.Namespace $webhook) -}}
{{- $name := dig "metadata" "annotations" "meta.helm.sh/release-name" "" $installed -}}
{{- if not $name -}}
{{- /* Other installers may overwrite the instance label, so the Service's selector comes first. */ -}}
{{- $service := lookup "v1" "Service" $namespace $installed.metadata.name -}}
{{- $label := dig "metadata" "labels" "app.kubernetes.io/instance" $.Release.Name $installed -}}
{{- $name = dig "spec" "selector" "app.kubernetes.io/instance" $label $service -}}
{{- end -}}
{{- if or (ne $name $.Release.Name) (ne $namespace $.Release.Namespace) -}}
{{- if $.Release.IsUpgrade -}}
{{- fail (printf "Usher is also installed as the release %q in the namespace %q, and a cluster can have only one. See docs/troubleshooting.md#usher-is-installed-twice." $name $namespace) -}}
{{- end -}}
{{- fail (printf "Usher is already installed as the release %[1]q in the namespace %[2]q, and a cluster can have only one. To take it over, use that name and namespace, and keep its values. In Flux, set releaseName: %[1]s, targetNamespace: %[2]s and storageNamespace: %[2]s. See docs/upgrade-and-uninstall.md#change-the-installer. If you deleted that namespace, see docs/upgrade-and-uninstall.md#if-you-deleted-the-namespace-without-uninstalling." $name $namespace) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The namespaceSelector of an installed webhook configuration, if AKS has edited it. AKS then owns
     the field, and server-side apply accepts only the same value. Takes `root`, `kind` and `suffix`. */}}
{{- define "usher.selectorOwnedByAKS" -}}
{{- $name := print (include "usher.fullname" .root) .suffix -}}
{{- $installed := lookup "admissionregistration.k8s.io/v1" .kind "" $name -}}
{{- $managers := list -}}
{{- range dig "metadata" "managedFields" list $installed }}{{ $managers = append $managers .manager }}{{ end -}}
{{- if has "admissionsenforcer" $managers }}{{ toYaml (first $installed.webhooks).namespaceSelector }}{{ end -}}
{{- end -}}
