{{- include "usher.resolveValues" . -}}
{{- if eq .Values.certificates.source "cert-manager" }}
{{- $name := include "usher.fullname" . }}
{{- $settings := .Values.certificates.certManager }}
{{- $local := printf "%s.%s" $name .Release.Namespace }}
{{- $hosts := list $name $local (printf "%s.svc" $local) (printf "%s.svc.%s" $local .Values.certificates.clusterDomain) }}
{{- $addresses := list }}
{{- range include "usher.extraNames" . | fromYamlArray }}
{{- $isAddress := or (contains ":" .) (regexMatch "^[0-9.]+$" .) }}
{{- if $isAddress }}{{ $addresses = append $addresses . }}{{ else }}{{ $hosts = append $hosts . }}{{ end }}
{{- end }}
{{- if not $settings.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "usher.metadata" (dict "root" . "suffix" "-self-signed") }}
spec:
  selfSigned: {}
---
# A long-lived CA, so that a renewed certificate is trusted without a caBundle update.
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "usher.metadata" (dict "root" . "suffix" "-ca") }}
spec:
  isCA: true
  commonName: usher-ca
  secretName: {{ $name }}-ca
  {{- with .Values.commonLabels }}
  secretTemplate:
    labels:
      {{- toYaml . | nindent 6 }}
  {{- end }}
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256}
  issuerRef: {group: cert-manager.io, kind: Issuer, name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "usher.metadata" (dict "root" . "suffix" "-ca") }}
spec:
  ca: {secretName: {{ $name }}-ca}
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "usher.metadata" (dict "root" .) }}
spec:
  secretName: {{ include "usher.secretName" . | quote }}
  {{- with .Values.commonLabels }}
  secretTemplate:
    labels:
      {{- toYaml . | nindent 6 }}
  {{- end }}
  dnsNames:
    {{- toYaml $hosts | nindent 4 }}
  {{- with $addresses }}
  ipAddresses:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  duration: {{ $settings.duration }}
  renewBefore: {{ $settings.renewBefore }}
  usages: [server auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef:
    {{- toYaml (default (dict "group" "cert-manager.io" "kind" "Issuer" "name" (printf "%s-ca" $name)) $settings.issuerRef) | nindent 4 }}
{{- end }}
