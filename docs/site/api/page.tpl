{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{- /* gvList is the entry point of crd-ref-docs. It renders the kinds first, then the types that they use. */ -}}
{{- define "gvList" -}}
# {{ markdownTemplateValue "title" }}

<!-- Generated from the Go types by `make generate`. Do not edit. -->
{{ range . }}
API version: `{{ .GroupVersionString }}`. Fields are optional unless marked as required. Admission also enforces rules that are not
listed here; check a manifest with `kubectl apply --dry-run=server`.
{{ range .SortedTypes }}{{ if .GVK }}{{ template "type" . }}{{ end }}{{ end }}
{{- range .SortedTypes }}{{ if and (not .GVK) (or .References (contains "/k0smotron/shared/" .Package)) }}{{ template "type" . }}{{ end }}{{ end }}
{{- end }}
{{- end -}}

{{- define "type" }}
## {{ .Name }}

{{ template "text" .Doc }}
{{ with .Members }}
| Field | Description |
|---|---|
{{- range . }}
| `{{ .Name }}`<br>{{ template "link" .Type }} | {{ template "description" . }} |
{{- end }}
{{ end }}
{{- with .EnumValues }}
| Value | Description |
|---|---|
{{- range . }}
| `{{ .Name }}` | {{ template "text" .Doc }} |
{{- end }}
{{ end }}
{{- end -}}

{{- define "description" -}}
{{ if has "Required: {}" .Validation }}**Required.** {{ end }}{{ template "text" .Doc }}
{{- $rules := without .Validation "Required: {}" "Optional: {}" "Schemaless: {}" | uniq }}
{{- with .Default }}{{ $rules = prepend $rules (print "Default: " .) }}{{ end }}
{{- $shown := list }}
{{- range $rules }}{{ if not (contains "Pattern: " .) }}{{ $shown = append $shown . }}{{ end }}{{ end }}
{{- with $shown }}<br><small>{{ join ", " . }}</small>{{ end }}
{{- end -}}

{{- define "link" -}}
{{- if .KeyType }}map of {{ template "link" .ValueType }}
{{- else if hasPrefix "[]" .String }}{{ template "link" .UnderlyingType }} array
{{- else if hasPrefix "*" .String }}{{ template "link" .UnderlyingType }}
{{- else if not .Package }}{{ .Name }}
{{- else if contains (markdownTemplateValue "module") .Package }}[{{ .Name }}](#{{ lower .Name }})
{{- else if contains "/k0smotron/shared/backup/" .Package }}[{{ .Name }}](backup.md#{{ lower .Name }})
{{- else if contains "/k0smotron/bootstrap/" .Package }}[{{ .Name }}](bootstrap.md#{{ lower .Name }})
{{- else }}[{{ .Name }}](https://pkg.go.dev/{{ .Package }}#{{ .Name }})
{{- end }}
{{- end -}}

{{- define "text" -}}
{{ trim . | replace "\n" " " | replace "<" "&lt;" | replace "|" "\\|" | replace "*" "\\*" }}
{{- end -}}
