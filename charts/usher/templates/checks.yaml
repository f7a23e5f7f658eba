{{- include "usher.resolveValues" . -}}
{{- with include "usher.contradictions" . | trim }}
{{- fail (printf "these values do not go together:\n%s" .) }}
{{- end }}
