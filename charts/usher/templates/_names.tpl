{{/* Object names, labels and metadata. */}}

{{/* Prefix of object names. It leaves room for suffixes within 63 characters, and starts with
     a letter, as Service names must, even if the release name starts with a digit. Those names
     cannot have the capitals and underscores of a parent chart's alias, or a release's dots. */}}
{{- define "usher.fullname" -}}
{{- $name := default .Chart.Name .Values.nameOverride | lower | replace "_" "-" -}}
{{- $release := .Release.Name | replace "." "-" -}}
{{- $full := printf "%s-%s" $release $name -}}
{{- if regexMatch "^[0-9]" $release -}}
{{- $full = printf "%s-%s" $name $release -}}
{{- else if contains $name $release -}}
{{- $full = $release -}}
{{- end -}}
{{- default $full .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{/* Shallow merge of a list of maps, as YAML. Later maps win. */}}
{{- define "usher.merged" -}}
{{- $all := dict -}}
{{- range . }}{{ range $key, $value := . }}{{ $_ := set $all $key $value }}{{ end }}{{ end -}}
{{ toYaml $all }}
{{- end -}}

{{/* Pod selector of a workload. Takes `root` and `suffix`. The webhook's selector is the same
     in both topologies, because a Deployment's selector is immutable. */}}
{{- define "usher.workloadSelector" -}}
{{- $name := default .root.Chart.Name .root.Values.nameOverride | trunc 52 | trimSuffix "-" -}}
app.kubernetes.io/name: {{ printf "%s%s" $name .suffix | quote }}
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
{{- end -}}

{{/* Selector for the pods of all workloads. */}}
{{- define "usher.podLabels" -}}
app.kubernetes.io/part-of: usher
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Labels of every object. */}}
{{- define "usher.ownLabels" -}}
app.kubernetes.io/part-of: usher
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | quote }}
{{- end -}}

{{/* The flag that passes commonLabels on to the objects that a container creates. */}}
{{- define "usher.commonLabelsFlag" -}}
{{- $pairs := list -}}
{{- range $key, $value := .Values.commonLabels }}{{ $pairs = append $pairs (printf "%s=%s" $key $value) }}{{ end -}}
{{- with $pairs }}{{ include "usher.flags" (dict "common-labels" (join "," .)) }}{{ end -}}
{{- end -}}

{{/* Object metadata. Takes `root` and, optionally, `suffix` or `name`, `labels`,
     `annotations` and `clusterWide`. */}}
{{- define "usher.metadata" -}}
{{- $selector := include "usher.workloadSelector" (dict "root" .root "suffix" "") | fromYaml -}}
metadata:
  name: {{ default (printf "%s%s" (include "usher.fullname" .root) (default "" .suffix)) .name | quote }}
  {{- if not .clusterWide }}
  namespace: {{ .root.Release.Namespace | quote }}
  {{- end }}
  labels:
    {{- include "usher.merged" (list .root.Values.commonLabels .labels (include "usher.ownLabels" .root | fromYaml) $selector) | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{/* Labels of the `helm test` pods. They must not match the Service or a Deployment. */}}
{{- define "usher.testLabels" -}}
app.kubernetes.io/name: {{ include "usher.fullname" . }}-test
{{- end -}}
