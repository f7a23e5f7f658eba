{{- include "usher.resolveValues" . -}}
{{- if .Values.crds.enabled }}
{{- range $path, $content := .Files.Glob "files/crds/*.yaml" }}
{{- if not (and (eq $.Values.mode "native") (hasSuffix ".lifecycle.k8s.io.yaml" $path)) }}
{{- $definition := fromYaml (toString $content) }}
{{- $annotations := default dict $definition.metadata.annotations }}
{{- if $.Values.crds.keep }}
{{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
{{- $_ = set $annotations "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" }}
{{- end }}
---
apiVersion: {{ $definition.apiVersion }}
kind: {{ $definition.kind }}
{{ include "usher.metadata" (dict "root" $ "name" $definition.metadata.name "annotations" $annotations "clusterWide" true) }}
spec:
  {{- toYaml $definition.spec | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
