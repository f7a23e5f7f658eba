{{- include "usher.resolveValues" . -}}
{{- $at := .Values.metrics.prometheusRule }}
{{- if $at.enabled }}
{{- $own := printf `namespace="%s",job="%s-metrics"` .Release.Namespace (include "usher.fullname" .) }}
{{- $alerts := include "usher.alerts" (dict "own" $own "values" .Values "failurePolicy" (include "usher.failurePolicy" (list . .Values.registration.validating.failurePolicy))) | fromYamlArray }}
{{- /* One scrape can miss a change, such as a new leader. */}}
{{- $twoScrapes := mul 2 (include "usher.scrapeSeconds" .Values) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "usher.metadata" (dict "root" . "labels" $at.labels) }}
spec:
  groups:
    - name: usher
      rules:
        {{- range $alert := $alerts }}
        {{- $mine := default dict (get (default dict $at.alerts) .alert) }}
        {{- if dig "enabled" true $mine }}
        - alert: {{ .alert }}
          expr: |-
            {{- .expr | trim | nindent 12 }}
            {{- range $side, $sign := dict "above" ">" "below" "<" }}
            {{- if hasKey $alert $side }} {{ $sign }} {{ dig "threshold" (get $alert $side) $mine | toJson }}{{ end }}
            {{- end }}
          {{- with dig "for" (and .for (include "usher.atLeast" (list .for $twoScrapes))) $mine }}
          for: {{ . }}
          {{- end }}
          labels:
            {{- include "usher.merged" (list (dict "severity" (dig "severity" .severity $mine)) (default dict .labels) $at.alertLabels) | nindent 12 }}
          annotations:
            summary: {{ .summary | quote }}
            description: {{ .description | quote }}
            {{- with $at.runbooks }}
            runbook_url: {{ printf "%s#%s" . (lower $alert.alert) | quote }}
            {{- end }}
        {{- end }}
        {{- end }}
        {{- with $at.extraRules }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
