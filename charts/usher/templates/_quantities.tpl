{{/* Converts durations and quantities to numbers. */}}

{{/* A duration such as 90, "1.5h" or "1d12h", in seconds. Read the result with float64. */}}
{{- define "usher.seconds" -}}
{{- $units := dict "ns" 1e-9 "us" 1e-6 "µs" 1e-6 "μs" 1e-6 "ms" 1e-3 "s" 1 "m" 60 "h" 3600 "d" 86400 -}}
{{- $seconds := float64 . -}}
{{- range regexFindAll "[0-9.]+(ns|us|µs|μs|ms|s|m|h|d)" (toString .) -1 -}}
{{- $number := regexFind "^[0-9.]+" . -}}
{{- $seconds = addf $seconds (mulf (float64 $number) (get $units (trimPrefix $number .))) -}}
{{- end -}}
{{- toJson $seconds -}}
{{- end -}}

{{/* A memory quantity in bytes. Empty if the unit is unusual for memory. */}}
{{- define "usher.bytes" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- if not (kindIs "string" .) }}{{ int64 . }}{{- else -}}
{{- $number := regexFind "^[0-9.]+" . -}}
{{- $unit := trimPrefix $number . -}}
{{- if and $number (hasKey $units $unit) }}{{ int64 (mulf (float64 $number) (float64 (get $units $unit))) }}{{ end -}}
{{- end -}}
{{- end -}}
