{{/* Converts durations and quantities to numbers. */}}

{{/* A duration such as 2m, in seconds. */}}
{{- define "usher.seconds" -}}
{{- $unit := get (dict "s" 1 "m" 60 "h" 3600 "d" 86400) (regexFind "[smhd]$" .) -}}
{{- mul (regexFind "^[0-9]+" . | int64) $unit -}}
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
