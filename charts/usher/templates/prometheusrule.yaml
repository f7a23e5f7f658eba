{{- include "usher.resolveValues" . -}}
{{- $settings := .Values.metrics.prometheusRule }}
{{- if $settings.enabled }}
{{- $release := printf `namespace="%s",job="%s-metrics"` .Release.Namespace (include "usher.fullname" .) }}
{{- $alerts := include "usher.alerts" (dict "release" $release "values" .Values "failurePolicy" (include "usher.failurePolicy" (dict "root" . "policy" .Values.registration.validating.failurePolicy))) | fromYamlArray }}
{{- /* One scrape can miss a change, such as a new leader. */}}
{{- $twoScrapes := mul 2 (include "usher.scrapeSeconds" .Values) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "usher.metadata" (dict "root" . "labels" $settings.labels) }}
spec:
  groups:
    - name: usher
      rules:
        {{- range $alert := $alerts }}
        {{- $overrides := default dict (get (default dict $settings.alerts) .alert) }}
        {{- if dig "enabled" true $overrides }}
        - alert: {{ .alert }}
          expr: |-
            {{- .expr | trim | nindent 12 }}
            {{- range $side, $sign := dict "above" ">" "below" "<" }}
            {{- if hasKey $alert $side }} {{ $sign }} {{ dig "threshold" (get $alert $side) $overrides | toJson }}{{ end }}
            {{- end }}
          {{- with dig "for" (and .for (include "usher.atLeast" (dict "duration" .for "seconds" $twoScrapes))) $overrides }}
          for: {{ . }}
          {{- end }}
          labels:
            {{- include "usher.merged" (list (dict "severity" (dig "severity" .severity $overrides)) (default dict .labels) $settings.alertLabels) | nindent 12 }}
          annotations:
            summary: {{ .summary | quote }}
            description: {{ .description | quote }}
            {{- with $settings.runbooks }}
            runbook_url: {{ printf "%s#%s" . (lower $alert.alert) | quote }}
            {{- end }}
        {{- end }}
        {{- end }}
        {{- with $settings.extraRules }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
